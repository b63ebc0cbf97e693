/** Passwords and logins at a request handler. The test plays Raft, the clock and the threads for bcrypt. */
import { encodeCommand, Store, type AuthChange } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { nodeId } from '#core/raft/index.js';
import { emptyRequest, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { AuthenticateResponse } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest } from '#library/index.js';
import type { AuditRecord, PasswordJob, Ports } from '#services/replica/ports.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { RequestHandler, type NodeContext } from '#services/node/requests/request-handler.js';
import { WHOLE_HISTORY } from '#services/node/testing/leader.js';
import { digest } from '#services/node/process/digest.js';
import type { Leader } from './leader.js';
import type { LeaderParts } from './parts.js';
import { createLeader, type OpenLeader } from './testing/leader.js';
import type { LeaderConfig } from '#services/replica/leader-config.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';

const TIMEOUT_MS = 1_000;
const LEADER = {
  sessionTimeoutMs: 1_000,
  loginTimeoutMs: TIMEOUT_MS,
  history: WHOLE_HISTORY,
} as LeaderConfig;
const LIMITS = { requestBytesMax: 999, txnOperationsMax: 9 };
const ADDRESS = '10.0.0.7';
const verifierOf = (salt: string, cost = '04'): string => `$2b$${cost}$${salt.padEnd(53, '.')}`;

const login = (name: string): EncodedRequest =>
  encodeRequest('Authenticate', { name, password: 'SECRET' });

class Node {
  readonly jobs: PasswordJob[] = [];
  readonly replies: Reply[] = [];
  readonly audit: AuditRecord[] = [];
  readonly log: string[] = [];
  readonly forwarded: Request[] = [];
  readonly handler: RequestHandler;
  context: NodeContext;
  leader: Leader;
  parts: LeaderParts;
  readonly #elect: () => OpenLeader;
  now = 0;
  #tokens = 0;

  constructor(
    readonly store = withUsers(),
    role: 'leader' | 'follower' = 'leader',
  ) {
    const ports: Ports = {
      secret: createSecrets(),
      digest,
      disk: { submit: () => undefined },
      passwords: {
        parallel: 1,
        submit: (job) => this.jobs.push(job),
        newToken: () => `TOKEN${++this.#tokens}`,
      },
      network: {
        send: (_, message) =>
          message.type === 'forward-request' && this.forwarded.push(message.request) > 0,
        reply: (_, replies) => this.replies.push(...replies),
        unread: () => 0,
        publish: () => undefined,
      },
      audit: (record) => this.audit.push(record),
      report: () => undefined,
    };
    const config = replicaConfig({
      seed: 5,
      readTimeoutMs: 30_000,
      leader: LEADER,
      limits: LIMITS,
    });
    const counters = new ReplicaCounters();
    this.handler = new RequestHandler(config, ports, counters);
    const { replies, passwordJobs } = this.handler;
    this.#elect = () => createLeader({ config, ports, counters, replies, passwordJobs }, store);
    ({ leader: this.leader, parts: this.parts } = this.#elect());
    this.context = {
      role,
      leader: nodeId(2),
      store,
      leadership: role === 'leader' ? this.leader : null,
      term: 1,
      hasAppliedOwnTerm: true,
      completeness: { reason: null, knowsRights: true },
      unapplied: 0,
      stopping: false,
      failure: null,
    };
  }

  stepDown(): void {
    this.leader.end({ type: 'stepped-down', successor: null });
    this.context = { ...this.context, leadership: null };
  }

  winAgain(): void {
    ({ leader: this.leader, parts: this.parts } = this.#elect());
    this.context = { ...this.context, leadership: this.leader };
  }

  ask(
    kind: number,
    { method, payload }: EncodedRequest,
    token?: string,
    more: Partial<Request> = {},
  ): void {
    const request = {
      ...emptyRequest(1, kind),
      method,
      payload,
      caller: { address: ADDRESS, token },
      ...more,
    };
    this.handler.handle(7, request, this.context, this.now);
    this.handler.endEvent(this.now);
  }

  /** Ends the oldest job. `verifier` null: the password is wrong. */
  finish(verifier: string | null): void {
    const id = this.jobs.shift()?.id ?? 0;
    this.handler.onPasswordResult({ id, verifier, failure: null }, this.context, this.now);
    this.handler.endEvent(this.now);
  }

  commit(): void {
    const { proposals } = this.parts;
    const bodies = proposals.queued;
    proposals.onAppended(this.store.appliedIndex + 1);
    for (const body of bodies) {
      const index = this.store.appliedIndex + 1;
      const proposed = proposals.get(index);
      if (body.kind !== 'command' || proposed === undefined)
        throw new Error('no client has proposed it');
      this.log.push(body.text);
      this.leader.onApplied(index, this.store.apply(index, body.text), false);
    }
    this.handler.endEvent(this.now);
  }

  /** Returns the token. */
  logIn(user: string): string {
    this.ask(RequestKind.login, login(user));
    this.finish(verifierOf(user));
    this.commit();
    return decode(AuthenticateResponse, this.replies.pop()?.payload ?? new Uint8Array()).token;
  }

  get codes(): string[] {
    return this.replies.map(({ code }) => code);
  }
}

function change(store: Store, details: Partial<AuthChange>): void {
  const operation = {
    kind: 'auth',
    user: '',
    role: '',
    verifier: '',
    permission: null,
    ...details,
  } as AuthChange;
  const write = {
    kind: 'write',
    session: 0,
    sequence: 0,
    lowestAwaited: 0,
    operation,
    user: 'root',
  } as const;
  expect(store.apply(store.appliedIndex + 1, encodeCommand(write)).kind).toBe('auth');
}

function withUsers(): Store {
  const store = new Store();
  change(store, { change: 'add-user', user: 'root', verifier: verifierOf('root', '12') });
  change(store, { change: 'add-user', user: 'ada', verifier: verifierOf('ada') });
  change(store, { change: 'add-user', user: 'bob' });
  change(store, { change: 'grant-role', user: 'root', role: 'root' });
  change(store, { change: 'enable' });
  return store;
}

test('the leader makes the token, and the log has neither it nor a password', () => {
  const node = new Node();
  const token = node.logIn('root');
  expect(token).toBe('TOKEN1');
  const request = encodeRequest('UserChangePassword', { name: 'ada', password: 'SECRET' });
  node.ask(RequestKind.write, request, token);
  expect(node.jobs).toMatchObject([{ kind: 'hash', password: 'SECRET' }]);
  node.finish(verifierOf('new'));
  node.commit();
  expect(node.store.auth.tables.users.get('ada')?.verifier).toBe(verifierOf('new'));
  expect(node.audit.map(({ act, user }) => `${act} ${user}`)).toEqual([
    'login root',
    'set-password root',
  ]);
  expect(JSON.stringify([node.log, node.audit, [...node.store.lines()]])).not.toMatch(
    /SECRET|TOKEN/,
  );
});

test('a wrong password, an unknown user and one without a password get the same work and answer, and are audited', () => {
  const node = new Node();
  for (const user of ['ada', 'nobody', 'bob']) {
    node.ask(RequestKind.login, login(user));
    expect(node.jobs).toMatchObject([{ kind: 'check', failureCost: 12 }]);
    node.finish(null);
    expect(node.audit.pop()).toEqual({
      act: 'login',
      subject: `user ${user}`,
      address: ADDRESS,
      refusal: 'login-failed',
    });
  }
  const [first] = node.replies;
  expect(first?.code).toBe('login-failed');
  expect(node.replies).toEqual([first, first, first]);
  expect(node.parts.proposals.queued).toEqual([]);
});

test.each<[string, Partial<AuthChange>[], string]>([
  [
    'the password is changed',
    [{ change: 'set-password', user: 'ada', verifier: verifierOf('new') }],
    'login-failed',
  ],
  ['the user is removed', [{ change: 'remove-user', user: 'ada' }], 'login-failed'],
  [
    'the user is replaced',
    [
      { change: 'remove-user', user: 'ada' },
      { change: 'add-user', user: 'ada' },
    ],
    'login-failed',
  ],
  ['another user is changed', [{ change: 'set-password', user: 'bob' }], ''],
])('%s between the check and the commit of a login', (_, changes, code) => {
  const node = new Node();
  node.ask(RequestKind.login, login('ada'));
  for (const each of changes) change(node.store, each);
  node.finish(verifierOf('ada'));
  node.commit();
  if (code !== '') node.finish(null);
  expect(node.codes).toEqual([code]);
  expect(node.store.auth.logins.all()).toHaveLength(code === '' ? 1 : 0);
});

test('a login succeeds if its password is set again to itself before the commit', () => {
  const node = new Node();
  node.ask(RequestKind.login, login('ada'));
  change(node.store, { change: 'set-password', user: 'ada', verifier: verifierOf('again') });
  node.finish(verifierOf('ada'));
  node.commit();
  expect(node.codes).toEqual([]);
  node.handler.passwordJobs.checkInvariants(true);
  expect(node.jobs).toMatchObject([{ verifier: verifierOf('again') }]);
  node.finish(verifierOf('again'));
  node.commit();
  expect(node.codes).toEqual(['']);
});

test('a client can neither write a login, nor store a hash that is invalid or too expensive', () => {
  const node = new Node();
  const token = node.logIn('root');
  const write = (details: object): void => {
    const request = encodeRequest('UserChangePassword', { name: 'ada', ...details });
    node.ask(RequestKind.write, request, token);
  };
  node.ask(RequestKind.write, login('root'), token);
  for (const hash of [
    btoa(verifierOf('a', '15')),
    btoa(verifierOf('a', '03')),
    btoa('text'),
    '!',
    verifierOf('a'),
  ]) {
    write({ hashedPassword: hash });
  }
  write({ password: 'ü'.repeat(37) });
  expect(node.codes).toEqual([...Array<string>(6).fill('invalid'), 'password-too-long']);
  expect([node.jobs, node.parts.proposals.queued]).toEqual([[], []]);
});

test('each waiting login gets one answer when its time is over, or the leadership ends', () => {
  const node = new Node();
  for (const timeoutMs of [9_000, 100, 9_000])
    node.ask(RequestKind.login, login('ada'), undefined, { timeoutMs });
  node.parts.passwords.tick(node.store.auth, node.parts.passwords.deadline);
  node.stepDown();
  node.finish(verifierOf('ada'));
  expect(node.codes).toEqual(['timeout', 'not-leader', 'not-leader']);
  expect([node.jobs, node.parts.proposals.queued]).toEqual([[], []]);
});

test('a check that outlasts its term keeps its thread, is audited, and pauses the next guess', () => {
  const node = new Node();
  node.ask(RequestKind.login, login('ada'));
  node.stepDown();
  node.winAgain();
  node.ask(RequestKind.login, login('ada'), undefined, { id: 2 });
  expect([node.codes, node.jobs.length]).toEqual([['not-leader'], 1]);

  node.finish(null);
  expect(node.audit).toMatchObject([{ act: 'login', refusal: 'login-failed' }]);
  expect([node.codes, node.jobs]).toEqual([['not-leader'], []]);
  const { passwords } = node.parts;
  expect(passwords.deadline).toBe(50);
  passwords.tick(node.store.auth, passwords.deadline);
  node.finish(verifierOf('ada'));
  node.commit();
  expect(node.replies.at(-1)).toMatchObject({ id: 2, code: '' });
});

test('a deletion is audited if its leader does not learn the outcome', () => {
  const node = new Node();
  const token = node.logIn('root');
  node.ask(RequestKind.write, encodeRequest('DeleteRange', { key: 'a' }), token);
  node.parts.proposals.onAppended(99);
  node.stepDown();
  expect(node.audit.pop()).toMatchObject({
    act: 'delete',
    subject: '"a"',
    user: 'root',
    isUnknown: true,
  });
});

test('a login that is used only at a follower lives until the timeout after its last use', () => {
  const leader = new Node();
  const [used, idle] = [leader.logIn('ada'), leader.logIn('ada')];
  const follower = new Node(leader.store, 'follower');
  const { store, context } = leader;
  const lastUse = 3 * TIMEOUT_MS - 10;
  const lastSeen = new Map<string, number>();
  for (let now = 0; now < 5 * TIMEOUT_MS; now += 10) {
    leader.now = follower.now = now;
    if (now >= follower.handler.logins.deadline)
      follower.handler.logins.tick(follower.context, now);
    const read = encodeRequest('AuthStatus', {});
    if (now <= lastUse) follower.ask(RequestKind.staleRead, read, used);
    for (const report of follower.forwarded.splice(0))
      leader.handler.handle(-3, report, context, now);
    for (const command of leader.parts.duties.logins.poll(store, now)) {
      store.apply(store.appliedIndex + 1, encodeCommand(command));
    }
    for (const token of [used, idle]) {
      if (store.auth.userOf(digest(token)) === 'ada') lastSeen.set(token, now);
    }
  }
  for (const idleMs of [lastSeen.get(idle) ?? 0, (lastSeen.get(used) ?? 0) - lastUse]) {
    expect(idleMs).toBeGreaterThanOrEqual(TIMEOUT_MS);
    expect(idleMs).toBeLessThanOrEqual(1.1 * TIMEOUT_MS);
  }
});

test('a follower reports the login of a watch that has waited for the leader longer than a period', () => {
  const leader = new Node();
  const token = leader.logIn('root');
  const follower = new Node(leader.store, 'follower');
  const { logins, reads } = follower.handler;
  const watch = encodeRequest('Watch', { createRequest: { key: Buffer.from('a') } });
  follower.ask(RequestKind.watch, watch, token);
  const openedAt = logins.deadline;
  logins.tick(follower.context, openedAt);
  reads.confirmBatch(reads.closeBatch() ?? 0, 0, 0);
  reads.answer(follower.context, openedAt);
  expect(reads.watches.tokens()).toEqual([token]);
  follower.forwarded.length = 0;
  while (logins.deadline <= openedAt + TIMEOUT_MS) logins.tick(follower.context, logins.deadline);
  expect(follower.forwarded).toHaveLength(10);
});

test('a busy leader hashes no password for a caller without the right to set it', () => {
  const node = new Node();
  const token = node.logIn('ada');
  Object.assign(node.context, { unapplied: 1 });
  const request = encodeRequest('UserAdd', { name: 'eve', password: 'SECRET' });
  for (const each of [undefined, token]) {
    node.ask(RequestKind.write, request, each);
  }
  expect([node.jobs, node.codes]).toEqual([[], ['not-authenticated', 'permission-denied']]);
});

describe('logins that wait for their check', () => {
  function twoLogins(): Node {
    const node = new Node();
    for (const id of [1, 2]) node.ask(RequestKind.login, login('ada'), undefined, { id });
    return node;
  }

  test('continue by a timer after a wrong password', () => {
    const node = twoLogins();
    node.finish(null);
    const { passwords } = node.parts;
    expect(node.jobs).toEqual([]);
    passwords.tick(node.store.auth, passwords.deadline);
    expect([node.jobs.length, passwords.deadline]).toEqual([1, Infinity]);
  });

  test('continue at once after a failure of the thread, which is no wrong password', () => {
    const node = twoLogins();
    const id = node.jobs.shift()?.id ?? 0;
    node.handler.onPasswordResult({ id, verifier: null, failure: 'no memory' }, node.context, 0);
    node.handler.endEvent(0);
    expect([node.codes, node.jobs.length, node.audit]).toEqual([['overloaded'], 1, []]);
    expect(node.handler.passwordJobs.abandon()).toMatchObject([{ id: 2 }]);
  });
});

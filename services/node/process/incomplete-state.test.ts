/**
 * Every method of a node, in every situation in which its state is incomplete.
 * The test plays the other node and the disk.
 */
import { EventEmitter } from 'node:events';
import { status } from '@grpc/grpc-js';
import { asAdmitted } from '#core/admission/admission.js';
import { ALL_METHODS, type NodeMethodName } from '#core/api/methods.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type NodeState,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { feedEvent, phrase } from '#core/events/phrase.js';
import { encodeCommand, SnapshotRestorer, type AuthChange } from '#core/kv/index.js';
import { logIndex, nodeId, term, type Entry, type Message } from '#core/raft/index.js';
import type { DiskRequest } from '#core/storage/index.js';
import { AdminService } from '#proto/generated/relevo/v1/admin.js';
import { ObserverService, type NodeReport } from '#proto/generated/relevo/v1/observe.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { commandBody, StorageHarness } from '#simulator/cluster/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';
import { LEADER_WAIT_MS } from '../health/completeness.js';
import { Replica, type ReplicaEvent } from '../replica.js';
import { WHOLE_HISTORY } from '../testing/leader.js';
import { adminService } from './admin/admin-service.js';
import { digest } from './digest.js';
import { Observation } from './admin/observation.js';
import { observerService } from './admin/observer-service.js';
import { awaitsChangeOfRights, LOCAL_CONNECTION, Operators } from './admin/operators.js';

const TERM = term(1);
const MEMBERSHIP = { voters: [1, 2].map(nodeId), learners: [] };
const CONFIG = replicaConfig({
  electionTimeoutMsMin: 60_000,
  electionTimeoutMsMax: 60_000,
  readTimeoutMs: 60_000,
  leader: { history: WHOLE_HISTORY },
});

/** In the leader's log, this entry records the node's data directory. All others are puts. */
const JOINED = 10;
/** Its replay takes many events. */
const LONG = 3_000;
const RECORD = encodeCommand({
  kind: 'member',
  node: 1,
  storeId: new StorageHarness(1).start().identity.storeId,
  name: 'ada',
  address: '',
  capacity: 0,
});
const authText = (change: AuthChange['change'], user = '', role = '', verifier = '') =>
  encodeCommand({
    kind: 'write',
    session: 0,
    sequence: 0,
    lowestAwaited: 0,
    operation: { kind: 'auth', change, user, role, verifier, permission: null },
  });
const ENABLE = authText('enable');
const STALE = encodeRequest('Range', { key: 'k', serializable: true });

function entries(after: number, last: number, text = '"put":{"key":"k","value":"v"}'): Entry[] {
  return Array.from({ length: last - after }, (_, at) => {
    const index = logIndex(after + 1 + at);
    return { index, term: TERM, body: commandBody(index === JOINED ? RECORD : text) };
  });
}

class Node {
  readonly replica: Replica;
  /** All that it has written. */
  readonly written: DiskRequest[] = [];
  readonly reports: unknown[] = [];
  readonly published: NodeState[] = [];
  readonly audited: unknown[] = [];
  lastFailure = '';
  readonly #operators: Operators;
  readonly #replies: Reply[] = [];
  readonly #sent: Message[] = [];
  #completed = 0;
  #now = 0;

  /** It starts with a log up to `last`, which it knows to be committed up to `committed`. `tail` follows it. */
  constructor(last: number, committed = last, tail: readonly string[] = []) {
    const harness = new StorageHarness(1);
    harness.start();
    if (last > 0) harness.storage.append(entries(0, last));
    for (const [at, text] of tail.entries())
      harness.storage.append(entries(last + at, last + at + 1, text));
    harness.storage.noteCommit(logIndex(committed));
    harness.settle();
    harness.kill();
    const found = harness.start();
    const identity = { ...found.identity, voters: MEMBERSHIP.voters };
    this.replica = new Replica(
      CONFIG,
      { ...found, identity, state: new SnapshotRestorer() },
      {
        disk: { submit: (request) => this.written.push(request) },
        network: {
          send: (_, message) => message.type !== 'raft' || this.#sent.push(message.message) > 0,
          reply: (connection, replies) =>
            connection === LOCAL_CONNECTION
              ? this.#operators.onReplies(replies)
              : this.#replies.push(...replies),
          unread: () => 0,
          publish: (state) => this.published.push(state),
        },
        secret: createSecrets(),
        digest,
        report: (report) => this.reports.push(report),
      },
    );
    this.#operators = new Operators(
      this.replica,
      (event) => this.handle(event),
      (record) => this.audited.push(record),
    );
    this.handle({ type: 'tick' });
  }

  get problem(): string {
    return this.replica.monitor.state().problem;
  }

  handle(event: ReplicaEvent): this {
    this.replica.handle(event, this.#now);
    const result = { ok: true } as const;
    const completions = this.written.slice(this.#completed).map(({ id }) => ({ id, result }));
    this.#completed = this.written.length;
    return completions.length === 0 ? this : this.handle({ type: 'disk', completions });
  }

  hear(message: Message): this {
    return this.handle({ type: 'peer', from: nodeId(2), messages: [{ type: 'raft', message }] });
  }

  wait(ms: number): this {
    for (let left = ms; left > 0; left -= 100) {
      this.#now += 100;
      this.handle({ type: 'tick' });
    }
    return this;
  }

  /** The leader sends its log up to `last`, and answers ReadIndex requests with its commit index. */
  follow(last: number, committed = last, text?: string): this {
    const { lastIndex, lastTerm } = this.replica.raft;
    this.hear({
      type: 'append-request',
      term: TERM,
      previous: { index: lastIndex, term: lastTerm },
      entries: entries(lastIndex, last, text),
      commitIndex: logIndex(Math.min(last, committed)),
    });
    for (const sent of this.#sent.splice(0)) {
      if (sent.type === 'read-index-request')
        this.hear({ ...sent, type: 'read-index-reply', index: logIndex(committed) });
    }
    return this.wait(100);
  }

  /** Sends a heartbeat, and returns whether the reply says that the node is ready to lead. */
  saysReady(): boolean {
    const { commitIndex } = this.replica.raft;
    this.hear({ type: 'heartbeat-request', term: TERM, commitIndex, round: 0 });
    return this.#sent.findLast((sent) => sent.type === 'heartbeat-reply')?.unready !== true;
  }

  lead(): this {
    const next = term(TERM + 1);
    this.handle({ type: 'campaign' });
    this.hear({ type: 'pre-vote-reply', term: TERM, granted: true, proposedTerm: next });
    this.hear({ type: 'vote-reply', term: next, granted: true });
    expect(this.replica.raft.role).toBe('leader');
    return this;
  }

  beginSnapshot(): this {
    const snapshot = { index: logIndex(LONG), term: TERM, membership: MEMBERSHIP, size: 1_000 };
    return this.hear({
      type: 'snapshot-chunk',
      term: TERM,
      snapshot,
      offset: 0,
      data: Uint8Array.of(0x7b),
    });
  }

  /** Returns the requests that succeed. */
  served<Asked extends Partial<Request>>(asked: readonly Asked[]): Asked[] {
    const requests = asked.map((each, at) => ({ ...emptyRequest(at + 1, 0), ...each }));
    this.handle({ type: 'requests', connection: 7, isProxy: true, requests: asAdmitted(requests) });
    this.handle({ type: 'tick' });
    this.lastFailure = this.#replies.at(-1)?.message ?? '';
    const replies = this.#replies.splice(0).filter(({ outcome }) => outcome === Outcome.ok);
    return asked.filter((_, at) => replies.some(({ id }) => id === at + 1));
  }

  /** Returns the outcomes of the replies that have come since `served`. */
  takeOutcomes(): number[] {
    return this.#replies.splice(0).map(({ outcome }) => outcome);
  }

  /** Calls a method for operators. Returns the status of its error, or its first response. */
  async operate(method: string, token?: string): Promise<unknown> {
    const { replica } = this;
    const observed = { replica, peers: { connectedTo: () => true }, faultInjector: null };
    const observation = new Observation(1, () => observed as never);
    observation.addLine(feedEvent('request', phrase('verbatim', { text: 'get k' })));
    const operators = this.#operators;
    const all = { ...observed, config: CONFIG, operators, observation, dataDirectory: 'missing' };
    const services = { ...adminService(all as never), ...observerService(all) };
    return new Promise((resolve) => {
      const call = Object.assign(new EventEmitter(), {
        request: { node: 1, revision: 0, path: 'vote.json', logCells: 0 },
        metadata: metadataOf({ token }),
        getPeer: () => '127.0.0.1:1',
        write: resolve,
        end: () => undefined,
      });
      call.on('error', ({ code }: { code: status }) => resolve(code));
      const handler = services[method as 'readFile'];
      handler(call as never, (error, response) => resolve(error?.code ?? response));
      if (awaitsChangeOfRights(replica)) setImmediate(() => this.wait(2_000));
    }).finally(() => observation.close());
  }
}

const healthy = (): Node => new Node(20).follow(20);
const withRoot = (): Node =>
  healthy()
    .follow(21, 21, authText('add-user', 'root', '', `$2b$10$${'a'.repeat(53)}`))
    .follow(22, 22, authText('grant-role', 'root', 'root'));

/** Each method that a node answers from its state, by its usual route and as a stale read. */
const READS = ALL_METHODS.filter(({ route }) => route !== 'proxy' && route !== 'write').flatMap(
  ({ name }) => {
    const message = { key: 'k', purpose: 'hash', createRequest: { key: 'k' } };
    const request = { name, ...encodeRequest(name as NodeMethodName, message), minRevision: 1 };
    return [request, { ...request, kind: RequestKind.staleRead }];
  },
);

/** These show no data, or are checked below. A new method must refuse, unless it is added here. */
const ALWAYS_ANSWERED = ['cluster', 'listMembers', 'observe', 'inflict'];
const FOR_ROOT = Object.keys({ ...AdminService, ...ObserverService }).filter(
  (name) => !ALWAYS_ANSWERED.includes(name),
);

async function expectNoRights(node: Node): Promise<void> {
  for (const method of FOR_ROOT) {
    expect([method, await node.operate(method)]).toEqual([method, status.UNAVAILABLE]);
  }
  const { appliedIndex } = node.replica.store;
  expect(await node.operate('observe')).toMatchObject({ status: { appliedIndex, log: [] } });
  expect(await node.operate('inflict')).toBe(status.PERMISSION_DENIED);
  expect(node.replica.monitor.state().authEnabled).toBeUndefined();
}

describe.each<[string, () => Node, RegExp]>([
  ['replays its log', () => new Node(LONG), /replaying its log up to entry 3000/],
  ['may have applied more before a crash', () => new Node(20, 15).wait(1_000), /no leader/],
  ['has missed entries while it was down', () => new Node(20).follow(30, 99), /has started/],
  ['leads after a restart', () => new Node(20, 15).lead(), /has started/],
  ['has an empty disk', () => new Node(0).wait(2 * LEADER_WAIT_MS), /has no data/],
  ['joins', () => new Node(0).follow(5, 99), /is joining/],
  ['has restarted while it joined', () => new Node(5).wait(2 * LEADER_WAIT_MS), /no leader/],
  ['receives a snapshot', () => healthy().beginSnapshot(), /receiving a snapshot/],
  [
    'has lost entries',
    () => {
      const previous = { index: logIndex(99), term: TERM };
      return new Node(20)
        .hear({
          type: 'append-request',
          term: TERM,
          previous,
          entries: [],
          commitIndex: previous.index,
          confirmed: true,
        })
        .wait(2 * LEADER_WAIT_MS);
    },
    /does not answer/,
  ],
])('a node that %s', (_, start, problem) => {
  test('answers no read', () => {
    expect(
      start()
        .served(READS)
        .map(({ name }) => name),
    ).toEqual([]);
  });

  test('grants no right, and says what it is doing', async () => {
    const node = start();
    await expectNoRights(node);
    expect(node.replica.monitor.state().problemText).toMatch(problem);
  });
});

test.each<[string, () => Node]>([
  ['has caught up', () => new Node(0).follow(5, 99).follow(99)],
  ['has just lost its leader', () => healthy().wait(500)],
  ['has restarted without a majority', () => new Node(LONG, LONG - 5).wait(LEADER_WAIT_MS)],
  [
    'has lost its leader during a snapshot',
    () =>
      healthy()
        .beginSnapshot()
        .wait(2 * LEADER_WAIT_MS),
  ],
])('a node that %s serves stale reads and operators', async (_, start) => {
  const node = start();
  expect(node.served(READS).map(({ name }) => name)).toEqual(
    expect.arrayContaining(['Range', 'Watch', 'CheckRights', 'DescribeCluster']),
  );
  expect(await node.operate('listFiles')).toEqual({ files: [] });
  expect(((await node.operate('observe')) as NodeReport).status?.log).not.toEqual([]);
});

test('a node is neither healthy nor ready until it has applied what was committed during its replay', () => {
  const node = new Node(LONG).follow(LONG).follow(3 * LONG);
  while (node.replica.completeness.reason !== null) node.handle({ type: 'tick' });
  expect([node.problem, node.saysReady()]).toEqual(['behind', false]);

  while (node.replica.store.appliedIndex < 3 * LONG) node.handle({ type: 'tick' });
  expect([node.problem, node.saysReady()]).toEqual(['', true]);
});

describe('while the log enables authentication and the state does not', () => {
  test('a node grants no right, also for a call that began before', async () => {
    const node = healthy();
    const earlier = node.operate('listFiles');
    node.follow(21, 20, ENABLE).follow(25, 20);
    const waiting = setInterval(() => node.wait(100));
    expect(await earlier.finally(() => clearInterval(waiting))).toBe(status.UNAVAILABLE);
    await expectNoRights(node);
  });

  test('a node that has restarted alone serves only the probe of /livez', async () => {
    const node = new Node(20, 20, [ENABLE]).wait(2 * LEADER_WAIT_MS);
    expect(node.replica.completeness.reason).toBeNull();
    expect(node.served(READS)).toMatchObject([{ name: 'ListAlarms', kind: RequestKind.staleRead }]);
    await expectNoRights(node);
  });

  test('a node without a leader says why it serves no stale read', () => {
    const node = new Node(20, 20, [ENABLE]).wait(2 * LEADER_WAIT_MS);
    node.served([STALE]);
    expect(node.lastFailure).toContain('cannot check your rights');
  });

  test('a node shows no events, because they have keys', async () => {
    const feeds = [healthy(), healthy().follow(21, 20, ENABLE)].map(
      async (node) => ((await node.operate('observe')) as NodeReport).feed.length,
    );
    expect(await Promise.all(feeds)).toEqual([1, 0]);
  });

  test.each([
    ['is served if the change is not committed', 22, Outcome.ok],
    ['is refused if it is', 23, Outcome.refused],
  ])('a stale read asks the leader, and %s', (_, committed, outcome) => {
    const node = withRoot().follow(23, 22, ENABLE);
    expect(node.served([STALE])).toEqual([]);
    expect(node.follow(23, committed).follow(23, committed).takeOutcomes()).toEqual([outcome]);
  });

  test('a node tells the proxies as soon as it has applied the change', () => {
    const node = withRoot().follow(23, 22, ENABLE).follow(23, 22);
    node.saysReady();
    node.hear({ type: 'heartbeat-request', term: TERM, commitIndex: logIndex(23), round: 0 });
    expect(node.published.slice(-2).map(({ authEnabled }) => authEnabled)).toEqual([
      undefined,
      true,
    ]);
  });

  test('a new leader opens no session', () => {
    const node = healthy().follow(21, 20, ENABLE).lead();
    node.served([{ kind: RequestKind.openSession }]);
    expect(node.replica.monitor.pendingProposals).toBe(0);
  });
});

describe('while the log changes a user', () => {
  const REVOKE = authText('revoke-role', 'eve', 'root');
  const staleAs = (certificate: string) => [{ ...STALE, caller: { certificate } }];
  const USERS = ['root', 'eve'].flatMap((user) => [
    authText('add-user', user),
    authText('grant-role', user, 'root'),
  ]);

  test('an operator waits for the change, instead of getting an error', async () => {
    const node = withRoot().follow(23, 23, ENABLE);
    const login = encodeCommand({
      kind: 'login',
      user: 'root',
      digest: digest('t'),
      checkedAt: 23,
    });
    node.follow(24, 24, login).follow(25, 24, authText('add-user', 'eve'));
    const answer = node.operate('listFiles', 't');
    await Promise.resolve();
    node.follow(25).follow(25);
    expect(await answer).toEqual({ files: [] });
  });

  test.each([
    ['does not serve the old rights', [...USERS, ENABLE, REVOKE], 25, 0],
    ['serves the rights that are applied', [...USERS, ENABLE], 25, 1],
    ['serves everybody if logins were never on', [...USERS, REVOKE], 24, 1],
  ])('a node that has restarted alone %s', (_, tail, committed, count) => {
    const node = new Node(20, committed, tail).wait(2 * LEADER_WAIT_MS);
    expect(node.served(staleAs('eve'))).toHaveLength(count);
    expect(node.replica.monitor.state().authEnabled).toBe(tail.includes(ENABLE));
  });
});

test('the event of a write names its key only without users', () => {
  const showsKey = [undefined, ENABLE].map((text) => {
    const node = withRoot().follow(23, 23, text);
    // After a burst of entries, a node reports only summaries for some time.
    node.wait(30_000).follow(24, 24, '"put":{"key":"secret","value":"v"}');
    return JSON.stringify(node.reports).includes('secret');
  });
  expect(showsKey).toEqual([true, false]);
});

describe.each([...FOR_ROOT, 'observe', 'inflict'])(
  '%s with a login that the follower has not applied',
  (method) => {
    /** Returns the audited denials. The login of `user` arrives after the call. */
    async function denialsOf(user: string): Promise<unknown[]> {
      const node = healthy();
      const append = (text: string) =>
        node.follow(node.replica.raft.lastIndex + 1, undefined, text);
      for (const name of ['root', 'guest'])
        append(authText('add-user', name, '', `$2b$10$${'a'.repeat(53)}`));
      append(authText('grant-role', 'root', 'root'));
      append(ENABLE);
      const answer = node.operate(method, 'fresh');
      await new Promise(setImmediate);
      const checkedAt = node.replica.raft.lastIndex;
      append(encodeCommand({ kind: 'login', user, digest: digest('fresh'), checkedAt })).wait(
        2_000,
      );
      expect(await answer).not.toBe(status.UNAVAILABLE);
      return node.audited;
    }

    test('waits for it, and then checks its rights', async () => {
      expect(await denialsOf('root')).toEqual([]);
      expect(await denialsOf('guest')).toMatchObject([
        { user: 'guest', refusal: 'permission-denied' },
      ]);
      expect(await denialsOf('nobody')).toMatchObject([{ refusal: 'login-expired' }]);
    });
  },
);

test('a node that stops answers no more stale reads, and writes its commit index', () => {
  const node = healthy().follow(30, 20);
  node.hear({ type: 'heartbeat-request', term: TERM, commitIndex: logIndex(30), round: 0 });
  expect(node.handle({ type: 'stop' }).served([STALE])).toEqual([]);
  expect(node.replica.stopped()).toBe(false);
  expect(node.wait(100).replica.stopped()).toBe(true);
  const { data } = node.written.at(-1) as { data?: Uint8Array };
  expect(new TextDecoder().decode(data)).toContain('"committed":30');
});

test('without any read, a follower is behind while its lag is long, and its health does not flap', () => {
  const node = healthy();
  /** The changes of its problem in 12 s. It gets one entry in 10 ms. */
  const problemsAt = (lagMs: number): string[] =>
    Array.from({ length: 120 }, () => {
      const last = node.replica.raft.lastIndex + 10;
      return node.follow(last, last + lagMs / 10).problem;
    }).filter((problem, at, all) => problem !== all[at - 1]);
  expect(problemsAt(1_500)).toEqual(['']);
  expect(problemsAt(3_000)).toEqual(['', 'behind']);
  expect(problemsAt(1_500)).toEqual(['behind']);
  expect(problemsAt(500)).toEqual(['behind', '']);
});

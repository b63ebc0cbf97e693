/** The request handler by itself: a test plays the leader, the peers and the clock. */
import { encodeCommand, Store } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { nodeId } from '#core/raft/index.js';
import {
  Outcome,
  emptyRequest,
  RequestKind,
  emptyReply,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { WatchResponse } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { Leader } from '#services/leader/leader.js';
import type { LeaderParts } from '#services/leader/parts.js';
import { createLeader } from '#services/leader/testing/leader.js';
import type { LeaderConfig } from '#services/replica/leader-config.js';
import { digest } from '../process/digest.js';
import type { PeerMessage, Ports, Report } from '#services/replica/ports.js';
import { CLIENT_BOUNDS, type ClientBounds } from '#services/replica/replica-config.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { replicaConfig } from '#services/replica/testing/config.js';
import { WHOLE_HISTORY } from '../testing/leader.js';
import { RequestHandler, type NodeContext } from './request-handler.js';

const CLIENT = 7;
const LEADER = { sessionTimeoutMs: 1_000, history: WHOLE_HISTORY } as LeaderConfig;
const LIMITS = { requestBytesMax: 999, txnOperationsMax: 9 };
/** A request without its kind. */
const messageOf: (
  ...call: Parameters<typeof encodeRequest>
) => Pick<Request, 'method' | 'payload'> = (name, request) => {
  const { method, payload } = encodeRequest(name, request);
  return { method, payload };
};
const READ = messageOf('Range', { key: 'a' });

class Bench {
  readonly sent: { readonly to: number; readonly message: PeerMessage }[] = [];
  readonly replies: Reply[] = [];
  readonly reports: Report[] = [];
  connected = true;
  secret = 0;
  readonly counters = new ReplicaCounters();
  readonly handler: RequestHandler;
  readonly leader: Leader;
  readonly parts: LeaderParts;
  private context: NodeContext = {
    role: 'follower',
    leader: nodeId(2),
    store: new Store(),
    leadership: null,
    term: 1,
    hasAppliedOwnTerm: true,
    completeness: { reason: null, knowsRights: true },
    unapplied: 0,
    stopping: false,
    failure: null,
  };

  constructor(bounds: Partial<ClientBounds> = {}, context: Partial<NodeContext> = {}) {
    this.context = { ...this.context, ...context };
    const ports: Ports = {
      digest,
      disk: { submit: () => undefined },
      secret: () => this.secret,
      network: {
        send: (to, message) => {
          if (this.connected) this.sent.push({ to, message });
          return this.connected;
        },
        reply: (connection, replies) => {
          expect(connection).toBe(CLIENT);
          this.replies.push(...replies);
        },
        unread: () => 0,
        publish: () => undefined,
      },
      report: (report) => this.reports.push(report),
    };
    const config = replicaConfig({
      seed: 5,
      readTimeoutMs: 30_000,
      leader: LEADER,
      bounds: { ...CLIENT_BOUNDS, ...bounds },
      limits: LIMITS,
    });
    const { counters } = this;
    const { store, role } = this.context;
    this.handler = new RequestHandler(config, ports, counters);
    const { replies, passwordJobs } = this.handler;
    ({ leader: this.leader, parts: this.parts } = createLeader(
      { config, ports, counters, replies, passwordJobs },
      store,
    ));
    if (role === 'leader') this.context = { ...this.context, leadership: this.leader };
  }

  write(id: number, now = 0): void {
    const request: Request = {
      id,
      kind: RequestKind.write,
      method: 0,
      payload: new Uint8Array(0),
      session: 3,
      sequence: id,
      lowestAwaited: 1,
      timeoutMs: 0,
      minRevision: 0,
      credit: 0,
    };
    this.handler.handle(CLIENT, request, this.context, now);
    this.settle(now);
  }

  ask(kind: number, id: number, more: Partial<Request> = {}, isProxy = false, now = 0): void {
    const request = { ...emptyRequest(id, kind), ...more };
    this.handler.handleFromClient({ connection: CLIENT, isProxy }, request, this.context, now);
  }

  /** All entries from before the election are applied. */
  catchUp(): void {
    this.context = { ...this.context, hasAppliedOwnTerm: true };
    this.handler.resumePostponed(this.context, 0);
  }

  /** What was refused, by id. */
  get refused(): (readonly [number, string])[] {
    return this.replies.filter(({ code }) => code !== '').map(({ id, code }) => [id, code]);
  }

  tick(now: number): void {
    this.handler.tick(this.context, now);
  }

  settle(now: number): void {
    this.handler.reads.answer(this.context, now);
    this.handler.endEvent(now);
  }

  /** The ids under which requests were forwarded. */
  get forwarded(): number[] {
    return this.sent.flatMap(({ message }) =>
      message.type === 'forward-request' ? [message.id] : [],
    );
  }
}

test('what can not be sent on is answered not done at once, not after its whole time', () => {
  const bench = new Bench();
  bench.connected = false;
  bench.write(1);
  expect(bench.replies).toMatchObject([{ id: 1, outcome: Outcome.notDone, code: 'no-leader' }]);
  expect(bench.replies[0]?.message).toContain('cannot reach the leader, node 2');
  expect([bench.handler.waiting, bench.handler.deadline]).toEqual([0, Infinity]);
});

test('the answer to a forwarded request is taken from the peer that was asked alone', () => {
  const bench = new Bench();
  bench.write(1);
  const [id = 0] = bench.forwarded;
  expect(bench.sent).toMatchObject([{ to: 2 }]);
  bench.handler.forwarding.receiveReply(nodeId(3), id, emptyReply(id, Outcome.ok));
  bench.settle(1);
  expect([bench.replies, bench.handler.waiting]).toEqual([[], 1]);
  bench.handler.forwarding.receiveReply(nodeId(2), id, emptyReply(id, Outcome.ok));
  bench.handler.forwarding.receiveReply(nodeId(2), id, emptyReply(id, Outcome.ok));
  bench.settle(2);
  expect(bench.replies).toMatchObject([{ id: 1, outcome: Outcome.ok }]);
});

test('a broken stream makes unknown what is with that peer, and nothing else', () => {
  const bench = new Bench();
  bench.write(1);
  bench.handler.forwarding.onPeerBroken(nodeId(3));
  bench.settle(1);
  expect(bench.replies).toEqual([]);
  bench.handler.forwarding.onPeerBroken(nodeId(2));
  bench.settle(2);
  expect(bench.replies).toMatchObject([{ id: 1, outcome: Outcome.unknown }]);
  const [id = 0] = bench.forwarded;
  bench.handler.forwarding.receiveReply(nodeId(2), id, emptyReply(id, Outcome.ok));
  bench.settle(3);
  expect(bench.replies).toHaveLength(1);
});

test('in a cluster with users, nobody can guess the id of a session', () => {
  const store = new Store();
  const nothing = { user: 'root', role: 'root', verifier: 'v' };
  store.apply(1, encodeCommand({ kind: 'open-session' }));
  for (const change of ['add-user', 'grant-role', 'enable'] as const) {
    const operation = { kind: 'auth', change, ...nothing, permission: null } as const;
    const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation } as const;
    store.apply(store.appliedIndex + 1, encodeCommand(write));
  }
  const bench = new Bench({}, { role: 'leader', leader: nodeId(1), store });
  bench.secret = 5;
  const caller = { certificate: 'root' };
  bench.ask(RequestKind.openSession, 1, { caller });
  const [opening] = bench.parts.proposals.queued;
  const text = `"open-session":{"session":${2 ** 52 + 5},"owner":"user:root"}`;
  expect(opening).toEqual({ kind: 'command', text });
  // Session 1 is older than the users.
  const message = messageOf('Compact', { revision: 1 });
  bench.ask(RequestKind.write, 2, { ...message, caller, session: 1, sequence: 1 });
  bench.settle(0);
  expect(bench.refused).toEqual([[2, 'session-expired']]);
});

describe('what clients make a node hold is bounded, and one more is told which bound it met', () => {
  const begun = (): Store => {
    const store = new Store();
    store.skip(1);
    return store;
  };
  const leads = { role: 'leader', leader: nodeId(1) } as const;

  test('sessions in all, those that are being opened included', () => {
    const store = new Store();
    store.apply(1, encodeCommand({ kind: 'open-session' }));
    const bench = new Bench({ sessionsMax: 3 }, { ...leads, store });
    for (const id of [1, 2, 3]) bench.ask(RequestKind.openSession, id, {}, true);
    bench.settle(0);
    expect(bench.parts.proposals.queued).toHaveLength(2);
    expect(bench.replies).toMatchObject([{ id: 3, outcome: Outcome.notDone }]);
    expect(bench.replies[0]?.message).toContain('has 3 sessions open');
  });

  test('a leader that has yet to apply what was before it counts all of that', () => {
    const bench = new Bench(
      { sessionsMax: 10 },
      { ...leads, hasAppliedOwnTerm: false, unapplied: 10 },
    );
    bench.ask(RequestKind.openSession, 1);
    bench.settle(0);
    expect(bench.refused).toEqual([[1, 'too-many-sessions']]);
  });

  test('sessions of one client; a proxy counts those of its clients', () => {
    const bench = new Bench({ sessionsPerConnection: 2 }, leads);
    for (const id of [1, 2, 3]) bench.ask(RequestKind.openSession, id);
    for (const id of [4, 5, 6]) bench.ask(RequestKind.openSession, id, {}, true);
    bench.settle(0);
    expect(bench.refused).toEqual([[3, 'too-many-sessions']]);
    expect(bench.replies[0]?.message).toContain('2 sessions, which is its limit');
  });

  test('no read waits for longer than ten minutes', () => {
    const bench = new Bench({}, { store: begun() });
    bench.ask(RequestKind.staleRead, 1, { ...READ, minRevision: 9, timeoutMs: 2 ** 32 - 1 });
    bench.settle(0);
    bench.tick(599_999);
    bench.settle(599_999);
    expect(bench.refused).toEqual([]);
    bench.tick(600_099);
    bench.settle(600_099);
    expect(bench.refused).toEqual([[1, 'timeout']]);
  });
});

test('a watch with a known revision begins without a leader, and not before that revision', () => {
  const store = new Store();
  store.skip(1);
  const bench = new Bench({}, { leader: null, store });
  const now = messageOf('Watch', { createRequest: { key: 'a' } });
  const past = messageOf('Watch', { createRequest: { key: 'a', startRevision: 1 } });
  bench.ask(RequestKind.watch, 1, { ...now, minRevision: 1 });
  bench.ask(RequestKind.watch, 2, { ...now, minRevision: 9 });
  bench.ask(RequestKind.watch, 3, { ...past, minRevision: 9 });
  bench.ask(RequestKind.watch, 4, now);
  bench.settle(0);
  const beginsAfter = [1, 2, 3, 4].map((watch) => {
    const first = bench.replies.find(({ id }) => id === watch);
    return first && (decode(WatchResponse, first.payload).header?.revision ?? 0);
  });
  expect(beginsAfter).toEqual([store.revision, 9, 0, undefined]);
});

test('a node without data begins no watch without a leader', () => {
  const completeness = { reason: 'it is joining.', knowsRights: false };
  const bench = new Bench({}, { leader: null, completeness });
  const message = messageOf('Watch', { createRequest: { key: 'a' } });
  bench.ask(RequestKind.watch, 1, { ...message, minRevision: 1 });
  bench.settle(0);
  expect(bench.replies).toEqual([]);
});

describe('leases', () => {
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;

  function leader(store: Store): Bench {
    return new Bench({}, { role: 'leader', store });
  }

  test('a keep-alive is answered when a majority has confirmed the leader, and not before', () => {
    const store = new Store();
    const operation = { kind: 'grant', lease: 7, ttl: 9 } as const;
    store.apply(1, encodeCommand({ ...write, operation }));
    const bench = leader(store);
    const message = messageOf('LeaseKeepAlive', { ID: 7 });
    bench.ask(RequestKind.leaderRead, 1, message);
    const question = bench.handler.reads.closeBatch() ?? 0;
    bench.settle(0);
    expect(bench.replies).toEqual([]);
    bench.handler.reads.confirmBatch(question, 1, 0);
    bench.settle(1);
    expect(bench.replies).toMatchObject([{ id: 1, outcome: Outcome.ok }]);
  });

  test('a new leader answers when it has applied the entries of earlier terms', () => {
    const bench = new Bench({}, { role: 'leader', hasAppliedOwnTerm: false });
    bench.ask(RequestKind.leaderRead, 1, messageOf('LeaseKeepAlive', { ID: 7 }));
    bench.handler.reads.confirmBatch(bench.handler.reads.closeBatch() ?? 0, 0, 0);
    bench.settle(0);
    expect([bench.replies, bench.handler.waiting]).toEqual([[], 1]);
  });

  test('a keep-alive that is postponed again in the event of its retry gets a new pause', () => {
    const answering = {
      store: new Store(),
      hasAppliedOwnTerm: false,
    };
    const bench = new Bench({}, { role: 'leader', ...answering });
    const { reads } = bench.handler;
    bench.ask(RequestKind.leaderRead, 1, messageOf('LeaseKeepAlive', { ID: 7 }));
    for (const now of [0, 20, 40]) {
      reads.tick(now);
      reads.confirmBatch(reads.closeBatch() ?? 0, 0, 0);
      reads.answer({ ...answering, leadership: bench.leader }, now);
      expect(reads.deadline).toBe(now + 20);
    }
  });

  test('a failed node serves a stale read, but does not wait for a newer revision', () => {
    const bench = new Bench({}, { failure: { code: 'disk-full', message: '' } });
    bench.ask(RequestKind.staleRead, 1, READ);
    bench.ask(RequestKind.staleRead, 2, { ...READ, minRevision: 5 });
    bench.settle(0);
    expect(bench.replies).toHaveLength(2);
    expect(bench.refused).toEqual([[2, 'no-follower']]);
  });

  test('a node that leads no more sends its callers on', () => {
    const bench = leader(new Store());
    const message = messageOf('ListLeases', {});
    bench.ask(RequestKind.leaderRead, 1, message);
    const question = bench.handler.reads.closeBatch() ?? 0;
    bench.handler.reads.confirmBatch(question, 0, 0);
    bench.handler.reads.answer(
      { store: new Store(), leadership: null, hasAppliedOwnTerm: true },
      1,
    );
    bench.handler.endEvent(1);
    expect(bench.refused).toEqual([[1, 'not-leader']]);
  });

  test('a lease outlives an election, and a new cluster grants it at once', () => {
    const bench = leader(new Store());
    const message = messageOf('LeaseGrant', { TTL: 1 });
    bench.ask(RequestKind.write, 1, message);
    expect(bench.parts.proposals.queued).toEqual([{ kind: 'command', text: '"grant":{"ttl":2}' }]);
  });

  test('a request of the wrong kind is refused', () => {
    const bench = leader(new Store());
    const message = messageOf('LeaseKeepAlive', { ID: 7 });
    bench.ask(RequestKind.write, 1, message);
    bench.ask(RequestKind.read, 2, message);
    bench.ask(RequestKind.leaderRead, 3, READ);
    bench.settle(0);
    expect(bench.refused).toEqual([1, 2, 3].map((id) => [id, 'invalid']));
  });
});

describe('a new leader that does not know yet who is logged in', () => {
  const caller = { token: 'token' };
  const message = messageOf('Put', { key: 'k', value: 'v' });

  function newLeader(): Bench {
    const bench = new Bench({}, { role: 'leader', hasAppliedOwnTerm: false, unapplied: 1 });
    for (const id of [1, 2]) bench.ask(RequestKind.write, id, { ...message, caller });
    bench.settle(0);
    expect([bench.replies, bench.parts.proposals.queued, bench.leader.unfinished]).toEqual([
      [],
      [],
      2,
    ]);
    return bench;
  }

  test('proposes the writes of users when it has caught up, in their order', () => {
    const bench = newLeader();
    bench.catchUp();
    expect(bench.parts.proposals.takeQueued()).toMatchObject([{ id: 1 }, { id: 2 }]);
    expect([bench.replies, bench.leader.unfinished]).toEqual([[], 0]);
  });

  test('sends them on to the next leader', () => {
    const bench = newLeader();
    bench.leader.end({ type: 'stepped-down', successor: null });
    bench.settle(0);
    expect(bench.refused).toEqual([1, 2].map((id) => [id, 'not-leader']));
  });

  test('refuses none of many, and resumes them over several events', () => {
    const bench = newLeader();
    const { writes, proposals } = bench.parts;
    for (let id = 3; id <= 5_000; id += 1) bench.ask(RequestKind.write, id, { ...message, caller });
    bench.catchUp();
    expect(proposals.queued.length).toBeLessThanOrEqual(1_000);
    while (writes.deadline <= 0) bench.catchUp();
    bench.settle(0);
    expect([proposals.queued.length, bench.refused]).toEqual([5_000, []]);
  });
});

test('what the leader applies is what its entry says, whatever numbers a client sends', () => {
  const bench = new Bench({}, { role: 'leader' });
  const message = messageOf('Put', { key: 'k', value: 'v' });
  const numbers = [0, 1, 2 ** 53 - 1];
  let id = 0;
  for (const session of numbers) {
    for (const sequence of numbers) {
      for (const lowestAwaited of numbers) {
        bench.ask(RequestKind.write, ++id, { ...message, session, sequence, lowestAwaited });
      }
    }
  }
  const bodies = bench.parts.proposals.queued;
  const sources = bench.parts.proposals.takeQueued();
  expect(bodies).toHaveLength(id - 6);
  for (const [at, body] of bodies.entries()) {
    if (body.kind !== 'command') throw new Error(`a ${body.kind} was proposed`);
    const { command } = sources[at] ?? {};
    const own = new Store();
    const others = new Store();
    for (const store of [own, others]) store.apply(1, '"open-session":{}');
    const applied = own.apply(2, body.text, command);
    expect(others.apply(2, body.text)).toEqual(applied);
    expect(others.hash()).toBe(own.hash());
  }
  bench.settle(0);
  expect(bench.refused.map(([, code]) => code)).toEqual(Array<string>(6).fill('malformed'));
});

test('a command whose text does not read back is refused, reported and counted, and enters no log', () => {
  const bench = new Bench({}, { role: 'leader', leader: nodeId(1) });
  bench.ask(RequestKind.closeSession, 1, { session: 2 ** 53 });
  bench.parts.proposals.addOwnCommand({ kind: 'expire-login', login: -1 });
  bench.settle(0);
  expect(bench.parts.proposals.queued).toEqual([]);
  expect(bench.replies).toMatchObject([{ id: 1, outcome: Outcome.refused, code: 'invalid' }]);
  expect(bench.reports.map(({ type }) => type)).toEqual(['command-refused', 'command-refused']);
  expect(bench.counters.unreadableCommands).toBe(2);
});

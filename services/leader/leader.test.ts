/** The test plays Raft: it decides when the proposals are appended and applied. */
import { Store } from '#core/kv/index.js';
import { nodeId } from '#core/raft/index.js';
import { emptyRequest, Outcome, RequestKind } from '#core/envelope/frames.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { Ports } from '#services/replica/ports.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import { replicaConfig } from '#services/replica/testing/config.js';
import { PasswordJobs } from './password-jobs.js';
import { createLeader } from './testing/leader.js';

const CLIENT = 7;
const CONFIG = replicaConfig({ limits: { requestBytesMax: 999, txnOperationsMax: 9 } });
const PORTS = { report: () => undefined } as unknown as Ports;
const PUT = '"put":{"key":"a","value":"b"}';

function newLeader() {
  const store = new Store();
  const replies = new Replies(1, PORTS);
  const counters = new ReplicaCounters();
  const passwordJobs = new PasswordJobs(PORTS);
  const kept: number[][] = [];
  const { leader, parts } = createLeader(
    { config: CONFIG, ports: PORTS, counters, replies, passwordJobs },
    store,
    kept,
  );
  const context: RequestContext = {
    role: 'leader',
    leader: nodeId(1),
    store,
    leadership: leader,
    term: 1,
    hasAppliedOwnTerm: true,
    completeness: { reason: null, knowsRights: true },
    unapplied: 0,
    stopping: false,
    failure: null,
  };
  const put = (id: number): void => {
    const { method, payload } = encodeRequest('Put', { key: 'a', value: 'b' });
    const request = { ...emptyRequest(id, RequestKind.write), method, payload };
    leader.accept({ connection: CLIENT, id, session: 0, sequence: 0 }, request, context, 0);
  };
  const apply = (index: number): void => leader.onApplied(index, store.apply(index, PUT), false);
  return {
    leader,
    parts,
    kept,
    context,
    put,
    apply,
    answers: () => replies.take().get(CLIENT) ?? [],
  };
}

test('a write is answered when its entry is applied, and not before', () => {
  const { leader, parts, put, apply, answers } = newLeader();
  put(1);
  put(2);
  expect(parts.proposals.queued[0]).toEqual({ kind: 'command', text: PUT });
  parts.proposals.onAppended(1);
  expect(answers()).toEqual([]);
  apply(1);
  expect(answers()).toMatchObject([{ id: 1, outcome: Outcome.ok }]);
  expect(leader.unfinished).toBe(1);
});

test('after a step down the outcome is unknown, and another entry at that index answers nobody', () => {
  const { leader, parts, put, apply, answers } = newLeader();
  put(1);
  parts.proposals.onAppended(1);
  leader.end({ type: 'stepped-down', successor: null });
  apply(1);
  expect(answers()).toMatchObject([{ id: 1, outcome: Outcome.unknown }]);
});

test('a write that Raft refuses is not done', () => {
  const { leader, put, answers } = newLeader();
  put(1);
  leader.onRefused(nodeId(2));
  expect(answers()).toMatchObject([
    { id: 1, outcome: Outcome.notDone, code: 'not-leader', leader: 2 },
  ]);
  expect(leader.unfinished).toBe(0);
});

test.each([
  [{ type: 'stepped-down', successor: nodeId(2) } as const, 'not-leader', 2],
  [{ type: 'failed', message: 'the disk failed.' } as const, 'stopping', 0],
])('%j answers the waiting and the queued writes, and keeps no snapshot', (reason, code, hint) => {
  const { leader, parts, kept, put, answers } = newLeader();
  put(1);
  parts.writes.throttle.setRate('follower', 1);
  put(2);
  leader.end(reason);
  expect(answers()).toMatchObject([
    { id: 2, outcome: Outcome.notDone, code, leader: 0 },
    { id: 1, outcome: Outcome.notDone, code, leader: hint },
  ]);
  expect(kept).toEqual([[]]);
});

test('when the disk fails, only the writes in the log have an unknown outcome', () => {
  const { leader, parts, put, answers } = newLeader();
  put(1);
  parts.proposals.onAppended(1);
  put(2);
  leader.end({ type: 'failed', message: 'the disk failed.' });
  expect(answers()).toMatchObject([
    { id: 2, outcome: Outcome.notDone },
    { id: 1, outcome: Outcome.unknown },
  ]);
});

test('a write that waits for a new leader to catch up does not keep that leader busy', () => {
  const { parts, context, put } = newLeader();
  const { writes } = parts;
  writes.throttle.setRate('follower', 1_000_000);
  put(1);
  const resumed: number[] = [];
  const resume = (hasAppliedOwnTerm: boolean, now: number): void =>
    writes.resume({ ...context, hasAppliedOwnTerm }, now, ({ source }) => resumed.push(source.id));
  resume(false, 1_000);
  expect(resumed).toEqual([]);
  expect(writes.deadline).toBeGreaterThan(1_000);
  resume(true, 1_001);
  expect(resumed).toEqual([1]);
});

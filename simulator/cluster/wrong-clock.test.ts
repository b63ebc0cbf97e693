/** One wrong wall clock decides about no key, and its node does not stay the leader. */
import { jest } from '@jest/globals';
import { METHODS, type Method, type NewRequest } from '#core/api/methods.js';
import { deadlineOf, encodeDeadline } from '#core/api/reserved.js';
import { Outcome } from '#core/envelope/frames.js';
import { decode } from '#core/protobuf/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { PROXY, ScriptedCluster } from './testing/scripted-cluster.js';

type Name = 'Range' | 'Put' | 'DeleteRange' | 'Modify' | 'LeaseTimeToLive' | 'SetReadOnly';

const START_MS = 1.8e12;
const HOUR_MS = 3_600_000;
const TTL_MS = 60_000;
const TOKEN = { key: 'token' };
const VOTERS = [1, 2, 3];
/** Enough for the wait for reports, and for the delay of a handover. */
const HANDOVER_HEARTBEATS = 25;

let cluster: ScriptedCluster;
let errorsMs: number[];
let deadlineMs: number;
const trueMs = (): number => START_MS + cluster.now;

beforeEach(() => {
  cluster = new ScriptedCluster();
  setErrors();
  cluster.wallClockOf = (node) => trueMs() + (errorsMs[node - 1] ?? 0);
  cluster.settle();
  deadlineMs = trueMs() + TTL_MS;
  call('Modify', { ...TOKEN, value: 'secret', ttlMs: TTL_MS });
});

/** Sets how far the clocks of the nodes 1, 2, ... are ahead. */
function setErrors(...errors: number[]): void {
  errorsMs = errors;
}

/** Returns a function that gives the response, the code of an error, or undefined while there is neither. */
function call(name: Name, request: NewRequest<Name>) {
  const { response }: Method = METHODS[name];
  const result = cluster.send(PROXY, encodeRequest(name, request));
  return () => {
    const reply = result();
    return reply?.outcome === Outcome.ok ? decode(response, reply.payload) : reply?.code;
  };
}

/** Writes a key with a time to live, and returns how far its deadline is from the right one. */
function measureNewDeadline(): number {
  const rightMs = trueMs() + TTL_MS;
  call('Modify', { key: 'new', value: '', ttlMs: TTL_MS });
  const { kvs } = call('Range', { key: 'new' })() as { kvs: { lease: number }[] };
  return Math.abs(deadlineOf(kvs[0]?.lease ?? 0) - rightMs);
}

function expectRightTimes(): void {
  expect(measureNewDeadline()).toBeLessThanOrEqual(300);
  expect(call('Range', TOKEN)()).toMatchObject({ count: 1 });
}

const findLeader = (nodes = VOTERS) => nodes.find((id) => cluster.node(id).raft.role === 'leader');

function replaceLeaderBy(node: number): void {
  cluster.isolate(1);
  cluster.elect(node);
  cluster.reportStates(PROXY, [2, 3]);
}

const delayReports = (): void => {
  cluster.isDelayed = ({ type }) => type === 'heartbeat-reply';
};

describe.each([5 * HOUR_MS, -5 * HOUR_MS])('a clock that is %d ms ahead', (errorMs) => {
  test('of the leader changes no key, and the leader hands over', () => {
    setErrors(errorMs);
    expectRightTimes();
    cluster.settle(HANDOVER_HEARTBEATS);
    expect(findLeader()).toBe(2);
  });

  test('of a follower changes nothing', () => {
    setErrors(0, errorMs);
    cluster.settle(HANDOVER_HEARTBEATS);
    expect([findLeader(), measureNewDeadline()]).toEqual([1, 0]);
  });

  test.each([
    ['before', 3],
    ['just as', 0],
  ])('%s the good leader dies, gives way to the last good one', (_, heartbeats) => {
    setErrors(0, errorMs);
    cluster.settle(heartbeats);
    replaceLeaderBy(2);
    if (heartbeats === 0) cluster.settle(10);
    expectRightTimes();
    cluster.settle(HANDOVER_HEARTBEATS);
    expect(findLeader([2, 3])).toBe(3);
  });

  test('does not outvote the last good one', () => {
    setErrors(0, errorMs);
    cluster.settle();
    replaceLeaderBy(3);
    cluster.settle(HANDOVER_HEARTBEATS);
    expect([findLeader([2, 3]), measureNewDeadline()]).toEqual([3, 0]);
  });

  test('of a leader that hears no reports lets only the requests without deadlines pass', () => {
    delayReports();
    setErrors(errorMs);
    cluster.settle(HANDOVER_HEARTBEATS);
    const passing = [call('Put', { key: 'plain' }), call('Range', { key: 'plain' })];
    const waiting = [
      call('Range', TOKEN),
      call('LeaseTimeToLive', { ID: encodeDeadline(deadlineMs) }),
      call('Modify', { ...TOKEN, ttlMs: TTL_MS }),
    ];
    expect(passing.map((answer) => answer())).toMatchObject([{}, { count: 1 }]);
    expect(waiting.map((answer) => answer())).toEqual([undefined, undefined, undefined]);

    cluster.isolate();
    cluster.settle();
    expect(waiting.map((answer) => answer())).toMatchObject([
      { count: 1 },
      { TTL: expect.closeTo(55, -1) as number },
      { succeeded: true },
    ]);
  });
});

test('a write with a range that arrives at a slow leader in doubt sees no due key', () => {
  call('Modify', { key: 'short', value: '', ttlMs: 1_000 });
  delayReports();
  setErrors(-HOUR_MS);
  const answer = call('DeleteRange', { key: 's', rangeEnd: 't' });
  cluster.settle(10);
  cluster.isolate();
  cluster.settle();
  expect(answer()).toMatchObject({ deleted: 0 });
});

test('a read-only cluster refuses no read before it knows the time', () => {
  call('SetReadOnly', { isReadOnly: true });
  delayReports();
  setErrors(5 * HOUR_MS);
  const answer = call('Range', TOKEN);
  expect(answer()).toBeUndefined();

  cluster.isolate();
  cluster.settle();
  expect(answer()).toMatchObject({ count: 1 });
});

test("a snapshot of a read-only cluster waits for the time, and does not use a node's wrong clock", () => {
  expect(call('SetReadOnly', { isReadOnly: true })()).toMatchObject({ header: {} });
  const begins = VOTERS.map((node) => jest.spyOn(cluster.node(node).store, 'beginDatabase'));
  const times = () => begins.flatMap(({ mock }) => mock.calls.flat());
  delayReports();
  setErrors(5 * HOUR_MS);
  cluster.send(PROXY, { ...encodeRequest('Snapshot', {}), credit: 1 << 20 });
  expect(times()).toEqual([]);

  cluster.isolate();
  cluster.settle();
  expect(times()).toEqual([expect.closeTo(trueMs(), -4)]);
});

test('clocks that step together cause no election, and no read sees a key that is due then', () => {
  const { term } = cluster.node(1).raft;
  setErrors(HOUR_MS, HOUR_MS, HOUR_MS);
  expect(call('Range', TOKEN)()).toMatchObject({ count: 0 });
  cluster.settle(HANDOVER_HEARTBEATS);
  expect(cluster.node(1).raft.term).toBe(term);
});

test('clocks that step within half a second of each other cause no election', () => {
  const { term } = cluster.node(1).raft;
  setErrors(HOUR_MS);
  cluster.settle(5);
  setErrors(HOUR_MS, HOUR_MS, HOUR_MS);
  cluster.settle(HANDOVER_HEARTBEATS);
  expect(cluster.node(1).raft.term).toBe(term);
});

test('a node whose clock was repaired stays the leader', () => {
  setErrors(0, HOUR_MS);
  cluster.settle();
  setErrors();
  replaceLeaderBy(2);
  cluster.settle(HANDOVER_HEARTBEATS);
  expect([findLeader([2, 3]), measureNewDeadline()]).toEqual([2, 0]);
});

test('a leader uses its own clock if the others differ by less than 2 s', () => {
  setErrors(1_900);
  cluster.settle(HANDOVER_HEARTBEATS);
  expect([findLeader(), measureNewDeadline()]).toEqual([1, 1_900]);
});

/** No linearizable request that begins after a key's deadline sees that key, and no other request waits for it. */
import { METHODS, type Method, type NewRequest } from '#core/api/methods.js';
import { Outcome } from '#core/envelope/frames.js';
import { decode } from '#core/protobuf/index.js';
import { logIndex } from '#core/raft/index.js';
import { CompareTarget } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { OTHER_PROXY, PROXY, ScriptedCluster } from './testing/scripted-cluster.js';

type Name = 'Range' | 'Txn' | 'Put' | 'DeleteRange' | 'Modify';

const DEADLINE_MS = 1_000;
const HOUR_MS = 3_600_000;
const KEY = { key: 'token/1' };
const PREFIX = { key: 'token/', rangeEnd: 'token0' };
const OTHER_PUT = { requestPut: { key: 'other', value: '' } };
const isSecret = (keys: object) => [{ ...keys, target: CompareTarget.VALUE, value: 'secret' }];

let cluster: ScriptedCluster;
beforeEach(() => {
  cluster = new ScriptedCluster();
});

/** Returns a function that gives the response, the code of an error, or undefined while there is neither. */
function call(name: Name, request: NewRequest<Name>, proxy = PROXY) {
  const { response }: Method = METHODS[name];
  const result = cluster.send(proxy, encodeRequest(name, request));
  return () => {
    const reply = result();
    return reply?.outcome === Outcome.ok ? decode(response, reply.payload) : reply?.code;
  };
}

const writeToken = () =>
  call('Modify', { ...KEY, value: 'secret', ttlMs: DEADLINE_MS }, OTHER_PROXY);

function setClocks(leaderMs: number, othersMs = leaderMs): void {
  cluster.wallClockOf = (node) => (cluster.node(node).raft.role === 'leader' ? leaderMs : othersMs);
}

function stopCommits(): void {
  cluster.isDelayed = ({ type }) => type === 'append-request';
}

function heal(): void {
  cluster.isolate();
  cluster.settle();
  cluster.reportStates(PROXY);
}

const WAYS: [string, Name, NewRequest<Name>, object, object][] = [
  ['a get', 'Range', KEY, { count: 1 }, { count: 0 }],
  ['a range', 'Range', PREFIX, { count: 1 }, { kvs: [] }],
  ['a count', 'Range', { ...PREFIX, countOnly: true }, { count: 1 }, { count: 0 }],
  ['a comparison', 'Txn', { compare: isSecret(KEY) }, { succeeded: true }, { succeeded: false }],
  [
    'a guarded write',
    'Txn',
    { compare: isSecret(KEY), success: [OTHER_PUT] },
    { succeeded: true },
    { succeeded: false },
  ],
  [
    'a write that a range guards',
    'Txn',
    { compare: isSecret(PREFIX), success: [OTHER_PUT] },
    { succeeded: true },
    { succeeded: false },
  ],
  [
    'a range in a nested transaction',
    'Txn',
    { success: [OTHER_PUT, { requestTxn: { success: [{ requestRange: PREFIX }] } }] },
    { responses: [{}, { responseTxn: { responses: [{ responseRange: { count: 1 } }] } }] },
    { responses: [{}, { responseTxn: { responses: [{ responseRange: { count: 0 } }] } }] },
  ],
  [
    'a previous value',
    'Put',
    { ...KEY, prevKv: true },
    { prevKv: { value: 'secret' } },
    { prevKv: undefined },
  ],
  ['a deletion', 'DeleteRange', KEY, { deleted: 1 }, { deleted: 0 }],
  ['the deletion of a range', 'DeleteRange', PREFIX, { deleted: 1 }, { deleted: 0 }],
  [
    'a write of another key',
    'Modify',
    { key: 'other', value: '', compare: isSecret(KEY) },
    { succeeded: true },
    { succeeded: false },
  ],
];

describe.each(WAYS)('%s', (_, name, request, seen, unseen) => {
  test("sees the key until the leader's clock reaches the deadline, whatever the other clocks show", () => {
    writeToken();
    setClocks(DEADLINE_MS - 1, HOUR_MS);
    expect(call(name, request)()).toMatchObject(seen);
  });

  test('does not see it from then on', () => {
    writeToken();
    setClocks(DEADLINE_MS, 0);
    expect(call(name, request)()).toMatchObject(unseen);
  });
});

describe.each(WAYS.slice(4))(
  '%s does not see a key that is due before its write is applied',
  (_, name, request, __, unseen) => {
    test('at the same leader', () => {
      stopCommits();
      writeToken();
      setClocks(DEADLINE_MS);
      const answer = call(name, request);
      heal();
      expect(answer()).toMatchObject(unseen);
    });

    test('at the next leader', () => {
      cluster.isDelayed = ({ type }) => type === 'append-reply';
      writeToken();
      cluster.isDelayed = ({ type, from, to }) => type === 'append-reply' || from === 1 || to === 1;
      cluster.elect(2);
      cluster.reportStates(PROXY, [2, 3]);
      setClocks(DEADLINE_MS);
      const answer = call(name, request);
      heal();
      expect(answer()).toMatchObject(unseen);
    });
  },
);

test.each([{ ignoreValue: true }, { ignoreLease: true }])(
  'a put with %o revives no due key',
  (flag) => {
    writeToken();
    setClocks(DEADLINE_MS);
    expect(call('Put', { ...KEY, ...flag })()).toBe('key-not-found');
  },
);

test('a put of a due key creates it anew', () => {
  writeToken();
  setClocks(DEADLINE_MS);
  call('Put', KEY);
  expect(call('Range', KEY)()).toMatchObject({ kvs: [{ version: 1 }] });
});

test('only the requests that need a deletion wait for it', () => {
  const { revision } = cluster.node(1).store;
  writeToken();
  setClocks(DEADLINE_MS);
  stopCommits();

  expect(call('Range', KEY)()).toBeUndefined();
  expect(call('Range', { key: 'token/2', rangeEnd: 'z' })()).toMatchObject({ count: 0 });
  expect(call('Range', { ...KEY, revision: revision + 1 })()).toMatchObject({ count: 1 });
  expect(call('Range', { ...KEY, serializable: true })()).toMatchObject({ count: 1 });

  // Both writes need the commits, but only the second one has entered the log.
  call('DeleteRange', PREFIX);
  call('Put', { key: 'other' });
  expect([cluster.node(1).monitor.throttle.size, cluster.node(1).monitor.pendingProposals]).toEqual(
    [1, 1],
  );
});

test.each(['Range', 'DeleteRange'] as const)(
  'a call of %s does not wait behind other due keys',
  (name) => {
    // Each of these fills a batch.
    const value = 'x'.repeat(300_000);
    for (let at = 0; at < 40; at++) call('Modify', { key: `old/${at}`, value, ttlMs: 1 });
    writeToken();
    setClocks(DEADLINE_MS);

    expect(call(name, PREFIX)()).toMatchObject(name === 'Range' ? { count: 0 } : { deleted: 0 });
    expect(cluster.node(1).store.keyCount).toBeGreaterThan(0);
  },
);

test('a read that waits ends if the deletion is lost, and the next leader has a slower clock', () => {
  writeToken();
  setClocks(DEADLINE_MS);
  stopCommits();
  const answer = call('Range', KEY);
  expect(answer()).toBeUndefined();

  setClocks(0);
  cluster.isolate(1);
  cluster.elect(2);
  heal();
  cluster.passAtProxies(500);
  expect(answer()).toMatchObject({ count: 1 });
});

test("a write that waits ends if the leader's clock steps back", () => {
  stopCommits();
  writeToken();
  setClocks(DEADLINE_MS);
  const answer = call('DeleteRange', PREFIX);
  expect(cluster.node(1).monitor.throttle.size).toBe(1);

  setClocks(0);
  heal();
  expect(answer()).toMatchObject({ deleted: 1 });
});

test('a write that waits does not wait for keys that become due meanwhile', () => {
  writeToken();
  call('Modify', { key: 'token/2', value: '', ttlMs: 2 * DEADLINE_MS });
  setClocks(DEADLINE_MS);
  stopCommits();
  call('DeleteRange', PREFIX);
  expect(cluster.node(1).monitor.throttle.size).toBe(1);

  // Only the first deletion is committed.
  cluster.isolate();
  cluster.settle(0);
  stopCommits();
  setClocks(2 * DEADLINE_MS);
  cluster.settle();
  expect(cluster.node(1).monitor.throttle.size).toBe(0);
});

test('a new leader adds no entry before a write if its log has no time to live', () => {
  cluster.isDelayed = ({ type }) => type === 'append-reply';
  call('Modify', { key: 'counter', add: 1 }, OTHER_PROXY);
  cluster.isDelayed = ({ type, from, to }) => type === 'append-reply' || from === 1 || to === 1;
  cluster.elect(2);
  cluster.reportStates(PROXY, [2, 3]);
  const { raft } = cluster.node(2);
  const before = logIndex(raft.lastIndex);

  call('DeleteRange', PREFIX);
  call('Put', KEY);
  const texts = raft
    .entriesBetween(before, raft.lastIndex)
    .map(({ body }) => body.kind === 'command' && body.text);
  expect(texts).toEqual([expect.stringMatching(/^"delete"/), expect.stringMatching(/^"put"/)]);
});

/** Each check passes a correct run, and finds the mistake that is injected in it. */
import type { Action } from '#simulator/cluster/oracle/index.js';
import { CASES } from '../cases.js';
import { CONNECTION_LOST, NO_ANSWER, type StoreAnswer } from '../clients/store.js';
import { CALLERS_MAX } from '../load/plan.js';
import type { RecordedCall } from '../load/record.js';
import { everyClientWrote } from './availability.js';
import { CHECKS, type CheckName, type Evidence } from './index.js';

function call(action: Action, atMs: number, answer: Partial<StoreAnswer>): RecordedCall {
  return {
    caller: CALLERS_MAX,
    action,
    invokedAt: atMs - 1,
    returnedAt: atMs,
    outcome: 'ok',
    code: '',
    requestId: '',
    answer: { ...NO_ANSWER, ...answer },
  };
}

const put = (value: string): Action => ({
  kind: 'put',
  subject: `once-${value}`,
  pair: false,
  value,
});
const GET: Action = { kind: 'get', subject: 'once-a', pair: false, stale: false, minRevision: 0 };
const A = { value: 'a', version: 1, modRevision: 2 };
const B = { value: 'b', version: 1, modRevision: 3 };
const CALLS = [
  call(put('a'), 100, { revision: 2 }),
  call(GET, 200, { revision: 2, status: A, servedBy: 1 }),
  call(GET, 300, { revision: 2, status: A, servedBy: 2 }),
  call(put('b'), 2_000, { revision: 3 }),
];
const replica = (keys: Record<string, typeof A>) => ({
  name: 'ada',
  keys: new Map(Object.entries(keys)),
});
const COMPLETE = replica({ 'once-a': A, 'once-b': B });
const KILL = { kind: 'kill-proxy', text: 'proxy', fromMs: 500, toMs: 1_000, terms: 1 } as const;
const withGroup = (kills: number, throttledShare: number) =>
  ({
    system: { hardware: { groups: new Map([['ada', { kills, throttledShare }]]) } },
  }) as unknown as Evidence;
const GOOD: Partial<Evidence> = {
  ...withGroup(0, 0.5),
  row: CASES.vanish,
  calls: CALLS,
  events: [KILL],
  replicas: [COMPLETE, COMPLETE],
};

const withCall = (more: RecordedCall): Partial<Evidence> => ({ calls: [...CALLS, more] });
const failed = (code: string, atMs: number): Partial<Evidence> =>
  withCall({ ...call(put('c'), atMs, {}), outcome: 'unknown', code, answer: null });
const check = async (name: CheckName, changes: Partial<Evidence>): Promise<readonly string[]> =>
  CHECKS[name]({ ...GOOD, ...changes } as Evidence);

test.each<[CheckName, string, Partial<Evidence>]>([
  [
    'linearizable',
    'a stale read',
    withCall(call(GET, 400, { status: { value: null, version: 0, modRevision: 0 } })),
  ],
  ['exactly-once', 'a lost write', { replicas: [replica({ 'once-a': A })] }],
  [
    'exactly-once',
    'a repeated write',
    { replicas: [replica({ 'once-a': A, 'once-b': { ...B, version: 2 } })] },
  ],
  [
    'revisions',
    'a revision that goes back',
    withCall(call(GET, 3_000, { revision: 2, status: A })),
  ],
  ['equal-replicas', 'a missing key', { replicas: [COMPLETE, replica({ 'once-a': A })] }],
  [
    'equal-replicas',
    'another value',
    { replicas: [COMPLETE, replica({ 'once-a': A, 'once-b': A })] },
  ],
  ['no-other-keys', 'a key that no caller wrote', { replicas: [replica({ other: A })] }],
  ['no-other-keys', 'a value that no caller wrote', { replicas: [replica({ 'once-a': B })] }],
  ['no-failed-call', 'an error while a proxy is killed', failed('UNAVAILABLE', 600)],
  ['no-failed-call', 'a lost connection without a kill', failed(CONNECTION_LOST, 1_500)],
  [
    'short-pauses',
    'a long pause',
    { calls: CALLS.with(3, call(put('b'), 3_200, { revision: 3 })) },
  ],
  ['always-served', 'a call without an answer', failed('DEADLINE_EXCEEDED', 600)],
  ['always-served', 'one of five calls that gets overloaded', failed('overloaded', 600)],
  ['always-served', 'a quota that stays full', failed('no-space', 70_000)],
  ['within-limits', 'a kill for memory', withGroup(1, 0.5)],
  ['within-limits', 'a process outside of its group', withGroup(0, NaN)],
  ['steady-leader', 'a second new term', { events: [KILL, KILL] }],
  ['followers-read', 'reads from only one node', { calls: CALLS.slice(0, 2) }],
])('%s finds %s', async (name, _mistake, changes) => {
  expect(await check(name, {})).toEqual([]);
  expect(await check(name, changes)).toHaveLength(1);
});

test('a write may be refused while the quota is full', async () => {
  expect(await check('always-served', failed('no-space', 600))).toEqual([]);
});

test('an occasional call may get overloaded', async () => {
  const { calls = [] } = failed('overloaded', 600);
  expect(await check('always-served', { calls: [...CALLS, ...CALLS, ...calls] })).toEqual([]);
});

test('a call may lose its connection to a killed proxy', async () => {
  expect(await check('no-failed-call', failed(CONNECTION_LOST, 600))).toEqual([]);
});

test.each([
  ['during the first faults is found', 600, 1],
  ['after them is excused', 1_500, 0],
])('a failed call %s', async (_, atMs, found) => {
  const row = { ...CASES['each-fault'], firstFaults: ['kill-proxy'] };
  const changes = { row, ...failed('UNAVAILABLE', atMs) };
  expect(await check('first-faults-unnoticed', changes)).toHaveLength(found);
});

test.each([
  ['to that proxy is excused', '10.77.0.31:2379', 600, 0],
  ['to the other proxy is not excused', '10.77.0.32:2379', 600, 1],
  ['after the return of the proxy is not excused', '10.77.0.31:2379', 1_500, 1],
  ['of our client, which names no proxy, is not excused', '', 600, 1],
])('when a proxy vanishes, a failed call %s', async (_, endpoint, atMs, found) => {
  const violations = await check('no-failed-call', {
    events: [{ ...KILL, kind: 'vanish-proxy' }],
    calls: [{ ...call(put('c'), atMs, {}), endpoint, outcome: 'unknown', answer: null }],
  });
  expect(violations).toHaveLength(found);
});

test('a client without an acknowledged write is found', () => {
  expect(everyClientWrote({ row: CASES.kills, calls: CALLS })).toEqual([]);
  const row = { ...CASES.kills, clients: ['relevo', 'etcd-api'] } as const;
  expect(everyClientWrote({ row, calls: CALLS })).toEqual([expect.stringContaining('etcd-api')]);
});

import type { Status } from '#simulator/cluster/oracle/index.js';
import { MISSING, type HttpAction } from '../clients/http-store.js';
import { NO_ANSWER, type StoreAnswer } from '../clients/store.js';
import type { RecordedCall } from '../load/record.js';
import { httpViolations } from './http-history.js';

type Step = readonly [HttpAction, Partial<StoreAnswer> | 'none' | 'unknown'];

const subject = 'http-key';
const at = (value: string, modRevision: number, version = 0): Status => ({
  value,
  version,
  modRevision,
});
const ADD = { kind: 'add', subject } as const;
const PUT = { kind: 'put', subject, pair: false, value: 'a' } as const;
const put: Step = [PUT, { revision: 2 }];
const add = (sum: number): Step => [ADD, { revision: sum, status: at(String(sum), sum) }];
const redeem = (status: Status): Step => [{ kind: 'delete', subject }, { status }];
const get = (status: Status): Step => [
  { kind: 'get', subject, pair: false, stale: false, minRevision: 0 },
  { status },
];
const claim = (succeeded: boolean): Step => [
  { kind: 'cas', subject, expected: null, value: 'b' },
  { succeeded, revision: 3 },
];

/** The steps run one after the other. */
function check(steps: readonly Step[], final: Status): string[] {
  const calls = steps.map(([action, result], ms): RecordedCall => ({
    caller: 1,
    action,
    invokedAt: ms,
    returnedAt: ms + 0.5,
    code: '',
    requestId: '',
    outcome: typeof result === 'string' ? result : 'ok',
    answer: typeof result === 'string' ? null : { ...NO_ANSWER, ...result },
  }));
  return httpViolations({ calls, replicas: [{ name: 'ada', keys: new Map([[subject, final]]) }] });
}

test.each<[string, Step[], Status]>([
  ['an unknown increment that has happened', [add(1), [ADD, 'unknown'], add(3)], at('3', 3, 3)],
  ['one that has not', [add(1), [ADD, 'unknown'], add(2)], at('2', 2, 2)],
  ['a token for one caller', [put, redeem(at('a', 2)), redeem(MISSING)], MISSING],
  ['a guard that stops a write', [put, claim(false), get(at('a', 2))], at('a', 2, 1)],
])('the check accepts %s', (_name, steps, final) => {
  expect(check(steps, final)).toEqual([]);
});

test.each<[string, Step[], Status]>([
  ['an increment that counts twice', [add(1), add(3)], at('3', 3, 3)],
  ['the same after the last answer', [add(1), [ADD, 'unknown']], at('3', 3, 3)],
  ['a lost increment', [add(1), add(2)], at('1', 1, 1)],
  ['a 503 after which the counter has risen', [add(1), [ADD, 'none']], at('2', 2, 2)],
  ['a token that is redeemed twice', [put, redeem(at('a', 2)), redeem(at('a', 2))], MISSING],
  ['a token that nobody gets', [put, redeem(MISSING)], MISSING],
  ['a stale read', [put, get(MISSING)], at('a', 2, 1)],
  ['a wrong tag', [put, get(at('a', 3))], at('a', 2, 1)],
  ['a guard that is ignored', [put, claim(true)], at('b', 3, 2)],
  ['a put that is applied twice', [[PUT, 'unknown']], at('a', 3, 2)],
])('the check finds %s', (_name, steps, final) => {
  expect(check(steps, final)).toEqual([expect.stringContaining('is not linearizable')]);
});

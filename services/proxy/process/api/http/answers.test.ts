import { ERRORS, isAnswerMissing, Status } from '#core/api/errors.js';
import { RelevoError } from '#library/index.js';
import { statusError } from '../errors.js';
import { failureAnswer } from './answers.js';

/** What curl, urllib3 and balancers repeat by themselves. */
const REPEATED = [408, 413, 429, 500, 502, 503, 504];
const RULES = Object.entries(ERRORS);

test('a write that may have happened never gets a status that clients repeat', () => {
  const errors = [
    ...RULES.map(([code]) => new RelevoError(code, 'unknown', 'reason; advice')),
    ...RULES.filter(([code]) => isAnswerMissing(code)).map(
      ([code]) => new RelevoError(code, 'refused', ''),
    ),
    new RelevoError('from-a-newer-node', 'unknown', ''),
    statusError(Status.resourceExhausted, 'etcdserver: mvcc: database space exceeded'),
  ];
  for (const error of errors) {
    expect(failureAnswer(error, 'write')).toMatchObject({
      status: 424,
      headers: { 'relevo-outcome': 'unknown' },
    });
    expect(failureAnswer(error, 'read').status).toBe(503);
  }
});

test('each error after which nothing has happened gets a status that clients repeat', () => {
  for (const [code] of RULES.filter(([, { outcome }]) => outcome === 'not-done'))
    expect(REPEATED).toContain(
      failureAnswer(new RelevoError(code, 'not-done', ''), 'write').status,
    );
});

test('an error names its charset', () => {
  expect(failureAnswer(new RelevoError('timeout', 'unknown', ''), 'read').headers).toMatchObject({
    'content-type': 'application/json; charset=utf-8',
  });
});

test('with a request id, a refusal keeps its status, and a lost answer asks for a retry', () => {
  const answerTo = (code: string) =>
    failureAnswer(new RelevoError(code, 'unknown', '"a;b" failed; old'), 'repeatable write');
  expect(answerTo('session-expired').status).toBe(409);
  const { status, body } = answerTo('timeout');
  expect([status, JSON.parse(String(body))]).toEqual([
    520,
    {
      code: 'timeout',
      outcome: 'unknown',
      message: '"a;b" failed',
      advice: 'the write may have happened: repeat it with the same request id',
    },
  ]);
});

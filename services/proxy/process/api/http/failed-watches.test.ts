/** What a long poll answers when its watch fails. */
import { performance } from 'node:perf_hooks';
import type { ErrorCode } from '#core/api/errors.js';
import { apiError } from '../errors.js';
import { OpenCall } from '../open-call.js';
import { failureAnswer } from './answers.js';
import { LongPolls } from './long-polls.js';
import { keySubject } from './readings.js';

const CALLER = { address: '127.0.0.1', connection: '', token: 'old', certificate: undefined };
const ignore = (): void => undefined;

test.each<[ErrorCode, number, ErrorCode]>([
  ['cluster-replaced', 404, 'key-not-found'],
  ['response-too-large', 404, 'key-not-found'],
  ['watch-interrupted', 401, 'login-expired'],
  ['permission-denied', 403, 'permission-denied'],
  ['overloaded', 429, 'overloaded'],
])('after %s, the poll of a missing key is a %d with the code %s', async (cause, status, code) => {
  const polls = new LongPolls({
    watch(_request, _caller, listen) {
      setImmediate(() => listen({ type: 'failure', error: apiError(cause) }));
      return { cancel: ignore, acknowledge: ignore, askProgress: ignore };
    },
  });
  const missing = keySubject(() => Promise.resolve(Buffer.alloc(0)), 'key');
  const call = new OpenCall(CALLER, Infinity, []);

  const answer = await polls
    .poll(missing, () => true, performance.now() + 60_000, call)
    .then(
      (reading) => reading.answer,
      (error: unknown) => failureAnswer(error, 'read'),
    );
  expect(answer).toMatchObject({ status, headers: { 'relevo-code': code } });
});

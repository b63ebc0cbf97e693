import { toWatchResult } from '../library/watches.js';
import { explainRefusedStart } from './refusals.js';

test("a new watch gets etcd's refusal if it lacks a right, or if no member knows its token", () => {
  expect(explainRefusedStart('valid', [])).toBeNull();
  expect(explainRefusedStart('invalid', ['invalid', 'unknown'])).toBeNull();
});

test('a token that only some members have forgotten makes the client log in again', () => {
  const result = explainRefusedStart('invalid', ['invalid', 'valid']);
  expect(result?.code).toBe('watch-interrupted');
  expect(result && toWatchResult(result).code).toBe('login-expired');
});

import { RelevoError } from './error.js';

test.each([
  ['no leader', 'no leader', ''],
  ['no leader; try again', 'no leader', 'try again'],
  ['no leader; wait; then try again', 'no leader', 'wait; then try again'],
])('the message "%s" has the reason "%s" and the advice "%s"', (message, reason, advice) => {
  const error = new RelevoError('no-leader', 'not-done', message);
  expect([error.message, error.reason, error.advice]).toEqual([message, reason, advice]);
});

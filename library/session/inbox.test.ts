import { Inbox } from './inbox.js';
import type { Settlement } from './session-types.js';

const SUCCESS = { outcome: 'ok' } as Settlement;
const FAILURE = { outcome: 'not-done' } as Settlement;

test('a message wakes the reader only if the reader is idle', () => {
  const inbox = new Inbox<string>();
  expect([inbox.add('a'), inbox.next(), inbox.add('b')]).toEqual([true, 'a', false]);
  expect([inbox.next(), inbox.next(), inbox.add('c')]).toEqual(['b', undefined, true]);
});

test('a success waits until the last message is taken, and a failure does not', () => {
  const inbox = new Inbox<string>();
  inbox.add('a');
  inbox.next();
  expect([inbox.deferResult(FAILURE), inbox.deferResult(SUCCESS)]).toEqual([false, true]);
  expect([inbox.next(), inbox.success, inbox.deferResult(SUCCESS)]).toEqual([
    undefined,
    SUCCESS,
    false,
  ]);
});

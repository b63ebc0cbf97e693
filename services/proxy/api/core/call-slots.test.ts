import { CallSlots } from './call-slots.js';

const RUNNING_MAX = 3;

function busy(...connections: readonly string[]): CallSlots {
  const slots = new CallSlots(RUNNING_MAX);
  for (const connection of connections)
    for (let count = 0; count < RUNNING_MAX; count += 1) slots.tryAcquire(connection);
  return slots;
}

test('the requests of a busy connection wait in their order, and those of others do not', () => {
  const slots = busy('a');
  const started: number[] = [];
  const starts = [0, 1, 2, 3].map((number) => () => void started.push(number));
  expect([slots.tryAcquire('a'), slots.tryAcquire('b')]).toEqual([false, true]);
  for (const start of starts) slots.wait('a', start);
  slots.cancel('a', starts[1] as () => void);
  for (const connection of ['b', 'a', 'a']) slots.release(connection);
  expect([started, slots.tryAcquire('a')]).toEqual([[0, 2], false]);
  slots.release('a');
  slots.release('a');
  expect([slots.tryAcquire('a'), slots.tryAcquire('a')]).toEqual([true, false]);
});

test('a large request takes several slots, and passes all of them on', () => {
  const slots = busy();
  let started = 0;
  expect([slots.tryAcquire('a', 10), slots.tryAcquire('a')]).toEqual([true, false]);
  for (let count = 0; count < 5; count += 1) slots.wait('a', () => (started += 1));
  slots.release('a', 10);
  expect(started).toBe(RUNNING_MAX);
});

test('beside many busy connections, a new one gets one slot', () => {
  const slots = busy(...Array.from({ length: 20 }, (_, at) => String(at)));
  expect([slots.tryAcquire('a'), slots.tryAcquire('a')]).toEqual([true, false]);
});

import { CallTurns, WAITING_MAX } from './call-slots.js';

const RUNNING_MAX = 3;

function busy(...connections: readonly string[]): CallTurns {
  const turns = new CallTurns(RUNNING_MAX);
  for (const connection of connections)
    for (let count = 0; count < RUNNING_MAX; count += 1) turns.begin(connection);
  return turns;
}

test('the requests of a busy connection wait in their order, and those of others do not', () => {
  const turns = busy('a');
  const started: number[] = [];
  const starts = [0, 1, 2, 3].map((number) => () => void started.push(number));
  expect([turns.begin('a'), turns.begin('b')]).toEqual([false, true]);
  for (const start of starts) turns.wait('a', start);
  turns.cancel('a', starts[1] as () => void);
  for (const connection of ['b', 'a', 'a']) turns.finished(connection);
  expect([started, turns.begin('a')]).toEqual([[0, 2], false]);
  turns.finished('a');
  turns.finished('a');
  expect([turns.begin('a'), turns.begin('a')]).toEqual([true, false]);
});

test('when too many wait, only the connection with the most is refused', () => {
  const turns = busy('a', 'b');
  for (let count = 0; count < WAITING_MAX; count += 1) turns.wait('a', () => undefined);
  expect(['a', 'b'].map((each) => turns.wait(each, () => undefined))).toEqual([false, true]);
});

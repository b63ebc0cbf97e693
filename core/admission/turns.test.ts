import { ROUND_COST, Turns } from './turns.js';

function start() {
  const rests: (() => void)[] = [];
  const begun: string[] = [];
  const turns = new Turns((done) => rests.push(done));
  /** Four tasks fill a round. The first letter of `name` is the address, and the second the connection. */
  const send = (name: string) => {
    const [address = '', connection = ''] = name;
    const run = () => void begun.push(name);
    if (!turns.tryTake(address, ROUND_COST / 4))
      return turns.wait(address, connection, ROUND_COST / 4, run);
    run();
    return null;
  };
  /** Ends the round, and returns what has begun in it. */
  const endRound = (): string => {
    const names = begun.splice(0).join(' ');
    expect(rests.length).toBeLessThanOrEqual(1);
    rests.pop()?.();
    return names;
  };
  return { send: (names: string) => names.split(' ').map(send), endRound };
}

test('a busy address waits for the next round, and a light one does not', () => {
  const { send, endRound } = start();
  send('Aa1 Aa2 Aa3 Aa4 Aa5 Aa6 Ba1');
  expect([endRound(), endRound()]).toEqual(['Aa1 Aa2 Aa3 Aa4 Ba1', 'Aa5 Aa6']);
  send('Aa7');
  expect(endRound()).toBe('Aa7');
});

test('more connections give an address no more work, and they take turns', () => {
  const { send, endRound } = start();
  send('Aa1 Aa2 Aa3 Aa4 Aa5 Aa6 Aa7 Ab1 Ab2 Ac1');
  endRound();
  expect([endRound(), endRound()]).toEqual(['Aa5 Ab1 Ac1 Aa6', 'Ab2 Aa7']);
});

test('a task whose caller has left never runs, and its address goes on', () => {
  const { send, endRound } = start();
  for (const leave of send('Aa1 Aa2 Aa3 Aa4 Aa5 Ab1')) leave?.();
  send('Aa6');
  endRound();
  expect(endRound()).toBe('Aa6');
});

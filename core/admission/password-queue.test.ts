import { PasswordQueue, PAUSE_MS_MAX, WAITING_MAX, type Attempt } from './password-queue.js';

interface Guess extends Attempt {
  readonly isRight: boolean;
}

const CHECK_MS = 100;
const attempt = (address: string, user: string, isRight = false): Guess => ({
  address,
  user,
  isRight,
});

function queueOf(guesses: readonly Guess[], parallel = 1): PasswordQueue<Guess> {
  const queue = new PasswordQueue<Guess>(parallel);
  for (const guess of guesses) queue.add(guess);
  return queue;
}

const many = (count: number, make: (at: number) => Guess): Guess[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** Checks one after the other. Returns when each check has ended. */
function run(queue: PasswordQueue<Guess>, from: number, until: number): Map<Guess, number> {
  const ended = new Map<Guess, number>();
  for (let now = from; now < until;) {
    const guess = queue.next(now);
    now = guess === null ? queue.resumeAt : now + CHECK_MS;
    if (guess === null) continue;
    queue.done(guess, !guess.isRight, now);
    queue.checkInvariants();
    ended.set(guess, now);
  }
  return ended;
}

test('an address gets about one guess a second for a user', () => {
  const checked = run(queueOf(many(1_000, () => attempt('evil', 'root'))), 0, 60_000);
  expect(checked.size).toBeGreaterThan(50);
  expect(checked.size).toBeLessThan(65);
});

test.each([
  ['the same user at another address', attempt('good', 'root', true)],
  ['another user at the same address', attempt('evil', 'ada', true)],
])('a guesser who fills the queue does not delay %s', (_, honest) => {
  const queue = queueOf(many(WAITING_MAX + 100, () => attempt('evil', 'root')));
  run(queue, 0, 10_000);
  while (queue.size < WAITING_MAX) queue.add(attempt('evil', 'root'));
  expect(queue.add(honest)).toEqual(attempt('evil', 'root'));
  expect(run(queue, 20_000, 30_000).get(honest)).toBeLessThanOrEqual(20_000 + 2 * CHECK_MS);
});

test('guesses for many names get the turns of only one address', () => {
  const honest = attempt('good', 'ada', true);
  const queue = queueOf([...many(2 * WAITING_MAX, (at) => attempt('evil', `user ${at}`)), honest]);
  expect(queue.size).toBe(WAITING_MAX);
  expect(run(queue, 0, 1_000).get(honest)).toBe(2 * CHECK_MS);
});

test('no account is locked: the right password is checked after one pause', () => {
  const queue = queueOf(many(20, () => attempt('here', 'ada')));
  const last = Math.max(...run(queue, 0, Infinity).values());
  const right = attempt('here', 'ada', true);
  queue.add(right);
  expect(run(queue, last, Infinity).get(right)).toBe(last + PAUSE_MS_MAX + CHECK_MS);
});

test('checks run in parallel, but one at a time after a wrong password', () => {
  const queue = queueOf(
    many(9, () => attempt('evil', 'root')),
    2,
  );
  const first = [queue.next(0), queue.next(0), queue.next(0)].filter((each) => each !== null);
  expect(first).toHaveLength(2);
  for (const guess of first) queue.done(guess, true, 0);
  expect(queue.next(0)).toBeNull();
  const { resumeAt } = queue;
  expect([queue.next(resumeAt), queue.next(resumeAt)]).toEqual([attempt('evil', 'root'), null]);
});

test('attempts that are taken out leave nothing behind', () => {
  const queue = queueOf(many(12, (at) => attempt(`at ${at % 2}`, `user ${at % 3}`, at < 6)));
  expect(queue.take(({ isRight }) => !isRight)).toHaveLength(6);
  expect([...run(queue, 0, Infinity).keys()].map(({ isRight }) => isRight)).toEqual(
    Array(6).fill(true),
  );
  expect(queue.size).toBe(0);
});

test.each([
  ['its old password', () => 'old', 0],
  ['new guesses', (count: number) => `guess ${count}`, 3],
])(
  'a client that goes on trying %s does not keep out the others of its address',
  (_, passwordOf, pauses) => {
    const queue = queueOf([]);
    const wrong = (count: number): Guess => ({
      ...attempt('here', 'ada'),
      password: passwordOf(count),
    });
    queue.add(wrong(0));
    const [[, start = 0] = []] = run(queue, 0, Infinity);
    const right = new Set(many(100, () => attempt('here', 'ada', true)));
    for (const each of [...right, wrong(1)]) queue.add(each);
    let now = start + PAUSE_MS_MAX;
    for (let count = 2; count < 110 && right.size > 0; count += 1) {
      const next = queue.next(now);
      if (next === null) now = queue.resumeAt;
      else queue.done(next, !right.delete(next), now);
      if (next?.isRight === false) queue.add(wrong(count));
    }
    expect(right.size).toBe(0);
    expect(now - start).toBeLessThanOrEqual((1 + pauses) * PAUSE_MS_MAX);
  },
);

describe('the real user at the address of a guesser', () => {
  const guess = (): Attempt => ({ address: '10.0.0.1', certificate: 'eve', user: 'root' });

  /** A thousand guesses wait, and the first one was wrong. */
  function guessed(): PasswordQueue<Attempt> {
    const queue = new PasswordQueue<Attempt>(1);
    for (let count = 0; count < 1_000; count++) queue.add(guess());
    queue.done(queue.next(0) ?? guess(), true, 0);
    return queue;
  }

  test('does not pause if it has another certificate', () => {
    const [queue, real] = [guessed(), { ...guess(), certificate: 'laptop' }];
    queue.add(real);
    expect(queue.next(0)).toBe(real);
  });

  test('does not wait behind guesses for many other names', () => {
    const queue = new PasswordQueue<Attempt>(1);
    for (let name = 0; name < 1_000; name++) queue.add({ ...guess(), user: `user ${name}` });
    queue.done(queue.next(0) ?? guess(), true, 0);
    const real = guess();
    queue.add(real);
    expect(queue.next(0)).toBe(real);
  });

  test('waits for one pause, and not for all guesses before it', () => {
    const [queue, real] = [guessed(), guess()];
    queue.add(real);
    expect(queue.next(0)).toBeNull();
    expect(queue.next(PAUSE_MS_MAX)).toBe(real);
  });
});

test('a guess that is sent twice at once still causes its pause', () => {
  const queue = new PasswordQueue(2);
  for (const password of ['a', 'a', 'b'])
    queue.add({ address: '10.0.0.1', user: 'root', password });
  for (const turn of [queue.next(0), queue.next(0)]) if (turn !== null) queue.done(turn, true, 10);
  expect([queue.next(10), queue.resumeAt]).toEqual([null, 60]);
});

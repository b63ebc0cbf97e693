import { SEED } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { run } from '../index.js';
import { COURSES } from './courses.js';

const SEEDS_MAX = 40;

/** Runs a few seeds, and more until all `events` have happened. Returns those that have not. */
function findMissing(course: keyof typeof COURSES, events: readonly string[]): readonly string[] {
  let missing = events;
  for (let at = 0; at < sized(2) || (missing.length > 0 && at < SEEDS_MAX); at++) {
    const seed = SEED + at;
    const { failure, counters } = run(seed, { ...COURSES[course], heavy: true });
    expect(failure && [`seed ${seed}`, ...failure.lines, failure.reason].join('\n')).toBeNull();
    missing = missing.filter((event) => !counters.counts.has(event));
  }
  return missing;
}

test('watch streams send each event once, in order and in time', () => {
  expect(
    findMissing('watches', [
      'etcd call ok',
      'etcd call: the client is slow',
      'etcd watch: cancelled by the client',
      'etcd watch: fragment',
      'etcd watch: paused for a slow client',
      'etcd watch: progress of all',
    ]),
  ).toEqual([]);
});

test('candidates win one at a time and in order, and cancelled ones leave no key', () => {
  expect(
    findMissing('locks', [
      'etcd election: value observed',
      'etcd lease: kept alive',
      'etcd lock: a failed call left no key',
      'etcd lock: won after waiting',
    ]),
  ).toEqual([]);
});

test('logins end and are renewed, guesses wait, and nobody gets more than their rights', () => {
  expect(
    findMissing('logins', [
      'etcd call refused: login-expired',
      'etcd call refused: permission-denied',
      'etcd login: renewed',
      'etcd login: waits after a wrong password',
    ]),
  ).toEqual([]);
});

test('changes of members and transfers get true answers', () => {
  const events = ['add ok', 'update ok', 'remove ok', 'promote refused', 'transfer ok'];
  expect(
    findMissing(
      'operators',
      events.map((event) => `operator: ${event}`),
    ),
  ).toEqual([]);
});

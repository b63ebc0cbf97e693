import { run } from '../index.js';
import { COURSES } from './courses.js';

/** Returns the events that have happened. */
function runSeeds(course: keyof typeof COURSES): string[] {
  const happened = new Set<string>();
  for (let seed = 1; seed <= 4; seed++) {
    const { failure, counters } = run(seed, { ...COURSES[course], heavy: true });
    expect(failure && [`seed ${seed}`, ...failure.lines, failure.reason].join('\n')).toBeNull();
    for (const what of counters.counts.keys()) happened.add(what);
  }
  return [...happened];
}

test('watch streams send each event once, in order and in time', () => {
  expect(runSeeds('watches')).toEqual(
    expect.arrayContaining([
      'etcd call ok',
      'etcd call: the client is slow',
      'etcd watch: cancelled by the client',
      'etcd watch: fragment',
      'etcd watch: paused for a slow client',
      'etcd watch: progress of all',
    ]),
  );
});

test('candidates win one at a time and in order, and cancelled ones leave no key', () => {
  expect(runSeeds('locks')).toEqual(
    expect.arrayContaining([
      'etcd election: value observed',
      'etcd lease: kept alive',
      'etcd lock: a failed call left no key',
      'etcd lock: won after waiting',
    ]),
  );
});

test('logins end and are renewed, guesses wait, and nobody gets more than their rights', () => {
  expect(runSeeds('logins')).toEqual(
    expect.arrayContaining([
      'etcd call refused: login-expired',
      'etcd call refused: permission-denied',
      'etcd login: renewed',
      'etcd login: waits after a wrong password',
    ]),
  );
});

test('changes of members and transfers get true answers', () => {
  const events = ['add ok', 'update ok', 'remove ok', 'promote refused', 'transfer ok'];
  expect(runSeeds('operators')).toEqual(
    expect.arrayContaining(events.map((event) => `operator: ${event}`)),
  );
});

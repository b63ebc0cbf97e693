/** The services Lock and Election, and the times of the leases that they use. */
import type { Fields } from '../../program.js';
import type { Area } from '../behaviour.js';
import type { Subject } from '../subject.js';

const NAME = btoa('n');
const CANDIDATES = { key: 'n/', range_end: 'n0' };

async function grant(subject: Subject, ...leases: number[]): Promise<void> {
  for (const ID of leases) await subject.call('Lease/LeaseGrant', { ID, TTL: 600 });
}

/** Makes a call that waits for another candidate. Resolves when its key exists. */
async function enter(
  subject: Subject,
  method: string,
  request: Fields,
): Promise<{ response: Promise<Fields> }> {
  const watch = subject.stream('Watch/Watch').send({ create_request: CANDIDATES });
  await watch.next();
  const response = subject.call(method, { name: NAME, ...request });
  await watch.next();
  return { response };
}

/** The key with which the candidate of this lease proves that it leads. */
const leaderKey = (subject: Subject, lease: number, revision: number): Fields => {
  return { name: NAME, key: `n/${lease}`, rev: subject.base + revision, lease };
};

export const LOCKS: Area = {
  name: 'locks',
  // The default, on which the shortest lease depends. Other tests have shorter timers.
  setup: { settings: { ELECTION_TIMEOUT: '1000-2000ms' } },
  behaviours: [
    {
      name: 'the shortest and the longest lease',
      async run(subject) {
        const responses: Fields[] = [];
        for (const [at, TTL] of [-1, 0, 1, 2, 3, 9_000_000_000, 9_000_000_001].entries()) {
          responses.push(await subject.call('Lease/LeaseGrant', { ID: at + 1, TTL }));
        }
        return responses;
      },
    },
    {
      name: 'waiters get a lock in their order, unless their lease has ended',
      async run(subject) {
        await grant(subject, 1, 2, 3, 4);
        const first = await subject.call('Lock/Lock', { name: NAME, lease: 3 });
        const second = await enter(subject, 'Lock/Lock', { lease: 2 });
        const expired = await enter(subject, 'Lock/Lock', { lease: 4 });
        const last = await enter(subject, 'Lock/Lock', { lease: 1 });
        await subject.call('Lease/LeaseRevoke', { ID: 4 });
        const seen = [first, await subject.call('Lock/Unlock', { key: 'n/3' })];
        seen.push(await second.response);
        await subject.call('Lease/LeaseRevoke', { ID: 2 });
        return [...seen, await expired.response, await last.response];
      },
    },
    {
      name: 'a holder gets its lock again while another waits',
      async run(subject) {
        await grant(subject, 1, 2);
        await subject.call('Lock/Lock', { name: NAME, lease: 1 });
        const waiter = await enter(subject, 'Lock/Lock', { lease: 2 });
        const { key = '' } = await subject.call('Lock/Lock', { name: NAME, lease: 1 });
        // A waiter that is left behind would fail later, and delete the key n/2 of another behaviour.
        await subject.call('Lock/Unlock', { key: 'n/1' });
        await waiter.response;
        return key;
      },
    },
    {
      name: 'errors',
      run: async (subject) => [
        await subject.call('Lock/Lock', { name: NAME, lease: 7 }),
        await subject.call('Lock/Unlock', { key: 'none' }),
        await subject.call('Lock/Unlock', {}),
        await subject.call('Election/Campaign', { name: NAME, lease: 7 }),
        await subject.call('Election/Leader', { name: NAME }),
        await subject.call('Election/Proclaim', { value: 'v' }),
        await subject.call('Election/Proclaim', { leader: leaderKey(subject, 7, 1) }),
        await subject.call('Election/Resign', {}),
        await subject.call('Election/Resign', { leader: leaderKey(subject, 7, 1) }),
      ],
    },
    {
      name: 'an observer gets each value of a leader, and then the next leader',
      async run(subject) {
        await grant(subject, 1, 2);
        await subject.call('Election/Campaign', { name: NAME, lease: 1, value: 'first' });
        const observer = subject.stream('Election/Observe').send({ name: NAME }).end();
        const seen = [await observer.next()];
        const next = await enter(subject, 'Election/Campaign', { lease: 2, value: 'next' });
        const proclaim = { leader: leaderKey(subject, 1, 2), value: 'again' };
        await Promise.all([1, 2, 3, 4, 5].map(() => subject.call('Election/Proclaim', proclaim)));
        await subject.call('Election/Resign', proclaim);
        await next.response;
        return [...seen, ...(await observer.take(6))].map(({ kv }) => {
          const { key = '', value = '', version = '' } = kv as Fields;
          return { key, value, version };
        });
      },
    },
  ],
};

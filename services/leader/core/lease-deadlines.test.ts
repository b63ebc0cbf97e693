import { encodeCommand, Store } from '../../../core/kv/index.js';
import { Expiry, leasesFor } from './expiry.js';
import { answerLeaseQuery, type LeaseKeeping, type LeaseQuery } from './lease-queries.js';

const ASK_ALL: LeaseQuery = { kind: 'time-to-live', lease: 7, keys: true };
const KEEP: LeaseQuery = { kind: 'keep-alive', lease: 7 };

function leaseWithKeys(): { store: Store; leases: LeaseKeeping['leases'] } {
  const store = new Store();
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
  const put = { kind: 'put', value: 'x', lease: 7, prevKv: false } as const;
  const operations = [
    { kind: 'grant', lease: 7, ttl: 10 } as const,
    { ...put, key: 'b' },
    { ...put, key: 'a' },
  ];
  for (const operation of operations) {
    store.apply(store.appliedIndex + 1, encodeCommand({ ...write, operation }));
  }
  return { store, leases: new Expiry(leasesFor((ttlMs) => ttlMs)) };
}

const keeping = (
  leases: LeaseKeeping['leases'],
  more: Partial<LeaseKeeping> = {},
): LeaseKeeping => ({
  leases,
  caughtUp: true,
  mayRenew: (isEnding) => !isEnding,
  ...more,
});

test('a keep-alive gives a full term; the time that is left is told with the keys', () => {
  const { store, leases } = leaseWithKeys();
  const ask = (query: LeaseQuery, now: number) =>
    answerLeaseQuery(query, store, keeping(leases), now);
  const found = { kind: 'time-to-live', lease: 7, grantedTtl: 10, keys: ['a', 'b'], keyCount: 2 };
  expect(ask(ASK_ALL, 0)).toEqual({ ...found, ttl: 10 });
  leases.due(store, 0);
  expect(ask(ASK_ALL, 4_500)).toEqual({ ...found, ttl: 5 });
  expect(ask(KEEP, 4_500)).toEqual({ kind: 'keep-alive', ttl: 10 });
  expect(ask({ ...ASK_ALL, keys: false }, 4_500)).toMatchObject({ ttl: 10, keys: [], keyCount: 2 });
  expect(ask({ kind: 'keep-alive', lease: 8 }, 0)).toMatchObject({ code: 'lease-not-found' });
});

test('a lease whose end is in the log is not kept alive: the answer waits for what happens', () => {
  const { store, leases } = leaseWithKeys();
  leases.due(store, 0);
  const [end] = leases.due(store, 10_000);
  expect(answerLeaseQuery(KEEP, store, keeping(leases), 10_001)).toBeNull();
  store.apply(store.appliedIndex + 1, encodeCommand(end ?? { kind: 'open-session' }));
  expect(answerLeaseQuery(KEEP, store, keeping(leases), 10_002)).toMatchObject({
    code: 'lease-not-found',
  });
});

test('a new leader answers when it has applied what came before it', () => {
  const { store, leases } = leaseWithKeys();
  expect(answerLeaseQuery(KEEP, store, keeping(leases, { caughtUp: false }), 0)).toBeNull();
});

test('a long list comes in parts', () => {
  const store = new Store();
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
  for (let n = 1; n <= 2_500; n++) {
    store.apply(n, '', { ...write, operation: { kind: 'grant', lease: 0, ttl: 10 } });
  }
  const { leases } = leaseWithKeys();
  const sizes: number[] = [];
  const ids = new Set<number>();
  let query: LeaseQuery | null = { kind: 'list', after: null };
  while (query !== null) {
    const part = answerLeaseQuery(query, store, keeping(leases), 0);
    if (part?.kind !== 'list') throw new Error('it is no list');
    sizes.push(part.leases.length);
    for (const { lease } of part.leases) ids.add(lease);
    query = part.more ? { kind: 'list', after: part.leases.at(-1) ?? null } : null;
  }
  expect(sizes).toEqual([1_000, 1_000, 500]);
  expect(ids.size).toBe(2_500);
});

import type { LeaseView, SessionView } from '#core/kv/index.js';
import {
  EXPIRIES_MAX,
  Expiry,
  leaseExpiry,
  sessionExpiry,
  type LeaseTable,
  type SessionTable,
} from './expiry.js';

const LIFETIME_MS = 1_000;

/** Has the sessions 1 to `count`. `read` counts the sessions that it has listed. */
function tableOf(
  count: number,
): SessionTable & { read: number; count: number; closed: Set<number> } {
  const table = {
    read: 0,
    count,
    closed: new Set<number>(),
    sessionOf: (session: number) =>
      session <= table.count && !table.closed.has(session)
        ? { session, opened: session, lastActivity: 7 }
        : undefined,
    sessions: (after: number, max: number) => {
      const length = Math.min(max, table.count - after);
      const ids = Array.from({ length }, (_, at) => after + at + 1);
      const views = ids.flatMap((id) => table.sessionOf(id) ?? []);
      table.read += views.length;
      return views;
    },
  };
  return table;
}

/** Returns the sessions whose expiry a poll proposes. */
function dueAt(
  sessions: Expiry<SessionTable, SessionView>,
  table: SessionTable,
  now: number,
): number[] {
  return sessions
    .poll(table, now)
    .map((command) => (command.kind === 'expire-session' ? command.session : 0));
}

test('a renewal restarts the lifetime, and an expiry is repeated until the session has ended', () => {
  const table = tableOf(2);
  const sessions = new Expiry(sessionExpiry(LIFETIME_MS));
  expect(dueAt(sessions, table, 0)).toEqual([]);
  sessions.renew(2, LIFETIME_MS, 600);
  sessions.renew(99, LIFETIME_MS, 600);
  expect(dueAt(sessions, table, 999)).toEqual([]);
  expect(dueAt(sessions, table, 1_000)).toEqual([1]);
  expect(dueAt(sessions, table, 1_099)).toEqual([]);
  expect(dueAt(sessions, table, 1_100)).toEqual([1]);
  sessions.remove(1);
  expect(dueAt(sessions, table, 1_599)).toEqual([]);
  expect(dueAt(sessions, table, 1_600)).toEqual([2]);
});

test('one poll expires at most EXPIRIES_MAX sessions, the oldest first', () => {
  const table = tableOf(0);
  const sessions = new Expiry(sessionExpiry(LIFETIME_MS));
  const count = 2.5 * EXPIRIES_MAX;
  for (; table.count < count; table.count += 1) dueAt(sessions, table, table.count);
  dueAt(sessions, table, count);
  const polls = [0, 1, 2, 3].map(() => dueAt(sessions, table, count + LIFETIME_MS));
  expect(polls.map(({ length }) => length)).toEqual([
    EXPIRIES_MAX,
    EXPIRIES_MAX,
    EXPIRIES_MAX / 2,
    0,
  ]);
  expect(polls.flat()).toEqual(Array.from({ length: count }, (_, at) => at + 1));
});

test('a new leader gives each session a full lifetime, and reads 1,000 sessions per poll', () => {
  const table = tableOf(2_500);
  const sessions = new Expiry(sessionExpiry(LIFETIME_MS));
  const read = [0, 50, 100, 150].map((now) => {
    expect(sessions.poll(table, now)).toEqual([]);
    return table.read;
  });
  expect(read).toEqual([1_000, 2_000, 2_500, 2_500]);
  expect(sessions.poll(table, 999)).toEqual([]);
  expect(sessions.poll(table, 1_000)).toHaveLength(EXPIRIES_MAX);
});

test('idle sessions expire in batches, which skip renewed and closed sessions', () => {
  const table = tableOf(500);
  const sessions = new Expiry(sessionExpiry(LIFETIME_MS));
  sessions.poll(table, 0);
  for (let id = 1; id <= 100; id++) sessions.renew(id, LIFETIME_MS, 500);
  for (let id = 101; id <= 150; id++) sessions.remove(id);
  for (let id = 151; id <= 200; id++) table.closed.add(id);
  const expired: number[] = [];
  for (let now = 1_000; now < 1_400; now += 50) {
    const expiries = sessions.poll(table, now);
    expect(expiries.length).toBeLessThanOrEqual(EXPIRIES_MAX);
    for (const expiry of expiries) {
      expect(expiry).toMatchObject({ kind: 'expire-session', lastActivity: 7 });
      if (expiry.kind === 'expire-session') expired.push(expiry.session);
    }
    for (const id of expired) table.closed.add(id);
  }
  expect([...expired].sort((a, b) => a - b)).toEqual(
    Array.from({ length: 300 }, (_, i) => i + 201),
  );
});

describe('leases', () => {
  function leasesOf(...leases: LeaseView[]): LeaseTable & { current: LeaseView[] } {
    const table = { current: leases };
    return Object.assign(table, {
      leases: (after: LeaseView | undefined) =>
        table.current.filter(({ granted }) => granted > (after?.granted ?? 0)),
      leaseOf: (id: LeaseView['lease']) => table.current.find(({ lease }) => lease === id),
    });
  }

  test('a lease expires one TTL after its grant or its last renewal', () => {
    const table = leasesOf({ lease: 7, ttl: 10, granted: 3 }, { lease: 5, ttl: 20, granted: 4 });
    const leases = new Expiry(leaseExpiry);
    expect(leases.leftMs(7, 0)).toBeNull();
    expect(leases.poll(table, 0)).toEqual([]);
    expect([leases.leftMs(7, 4_000), leases.leftMs(5, 4_000)]).toEqual([6_000, 16_000]);
    leases.renew(7, 10_000, 6_000);
    expect(leases.poll(table, 15_999)).toEqual([]);
    expect(leases.poll(table, 16_000)).toEqual([{ kind: 'expire-lease', lease: 7, granted: 3 }]);
    expect([leases.isEnding(7), leases.isEnding(5)]).toEqual([true, false]);
  });

  test('if Raft refuses an expiry, the lease stays, and the expiry is proposed again', () => {
    const table = leasesOf({ lease: 7, ttl: 10, granted: 3 });
    const leases = new Expiry(leaseExpiry);
    leases.poll(table, 0);
    expect(leases.poll(table, 10_000)).toHaveLength(1);
    leases.onProposalsRefused();
    expect(leases.isEnding(7)).toBe(false);
    expect(leases.poll(table, 10_999)).toEqual([]);
    expect(leases.poll(table, 11_000)).toHaveLength(1);
  });

  test('a lease that reuses an id gets its full TTL', () => {
    const table = leasesOf({ lease: 7, ttl: 10, granted: 3 });
    const leases = new Expiry(leaseExpiry);
    leases.poll(table, 0);
    table.current = [{ lease: 7, ttl: 10, granted: 9 }];
    expect(leases.poll(table, 10_000)).toEqual([]);
    expect(leases.poll(table, 19_999)).toEqual([]);
    expect(leases.poll(table, 20_000)).toEqual([{ kind: 'expire-lease', lease: 7, granted: 9 }]);
  });
});

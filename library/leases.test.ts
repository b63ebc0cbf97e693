import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo, RelevoError } from './index.js';
import { nextRenewalAt, trustedUntil } from './lease-times.js';
import { awaitsReply } from '#core/envelope/frames.js';

async function connected(): Promise<{ relevo: Relevo; node: MemoryNode }> {
  const node = new MemoryNode();
  return { node, relevo: await Relevo.over(node, ['memory']) };
}

// The loop reads this clock. It stands still, so that a slow host loses no lease.
let nowMs = 0;
beforeEach(() => {
  nowMs = performance.now();
  jest.spyOn(performance, 'now').mockImplementation(() => nowMs);
});
afterEach(() => jest.restoreAllMocks());

test('a lease is kept alive until its client stops', async () => {
  const { relevo, node } = await connected();
  const { lease } = await relevo.lease.grant(1);
  const before = node.requests.length;
  const kept = relevo.lease.keepAlive(lease);
  while (node.requests.length - before < 2) await pause(5);
  kept.stop();
  await expect(kept.ended).resolves.toBeNull();
  // The second renewal is cancelled if it is still in flight.
  expect(node.requests.slice(before).filter(({ kind }) => awaitsReply(kind))).toHaveLength(2);
  await relevo.close();
});

test('after a slow answer, the next keep-alive does not wait for a whole pause', async () => {
  const { relevo } = await connected();
  let sent = 0;
  // Slower than the pause for the time to live, which the answer gives as 3 s.
  relevo.lease.keepAliveOnce = () => {
    sent += 1;
    if (sent === 1) nowMs += 1_100;
    return Promise.resolve(3);
  };
  const kept = relevo.lease.keepAlive(1);
  await nextTurn();
  kept.stop();
  expect(sent).toBe(2);
  await relevo.close();
});

describe('with a time to live of 12 s, of which a slow clock shows 11', () => {
  /** Resolves with the time at which the first renewal gives up, counted from the request of a grant that takes 6 s. */
  async function firstDeadlineOf(hold: (relevo: Relevo) => unknown): Promise<number> {
    const { relevo } = await connected();
    const grant = relevo.lease.grant.bind(relevo.lease);
    const requestedAt = nowMs;
    relevo.lease.grant = (...values) => {
      const granted = grant(...values);
      nowMs += 6_000;
      return granted;
    };
    let deadline = NaN;
    relevo.lease.keepAliveOnce = (_, { timeoutMs = NaN } = {}) => {
      deadline = nowMs + timeoutMs - requestedAt;
      return new Promise(() => undefined);
    };
    await hold(relevo);
    await relevo.close();
    return deadline;
  }

  test.each<[string, (relevo: Relevo) => Promise<unknown>]>([
    ['a lock', (relevo) => relevo.lock('job', { ttl: 12 })],
    ['a leader', (relevo) => relevo.election('job').campaign('me', { ttl: 12 })],
    ['keepAlive', async ({ lease }) => lease.keepAlive((await lease.grant(12)).lease)],
  ])('%s counts 10.8 s from the request of its grant', async (_, hold) => {
    expect(await firstDeadlineOf(hold)).toBeCloseTo(10_800, -1);
  });

  test('the time that the caller gives has the same margin', async () => {
    expect(await firstDeadlineOf(({ lease }) => lease.keepAlive(1, 12_000))).toBeCloseTo(
      10_800,
      -1,
    );
  });

  test('a lease that another program may have renewed gets the default', async () => {
    const deadline = await firstDeadlineOf(async ({ lease }) => {
      const granted = await lease.grant(12);
      nowMs += 60_000;
      lease.keepAlive(granted.lease);
    });
    expect(deadline).toBeCloseTo(66_000 + 30_000, -1);
  });

  test('a renewal may take 8 s', () => {
    expect(trustedUntil(0, 12_000) - nextRenewalAt(0, 12_000)).toBeCloseTo(8_000);
  });
});

test('`keepAlive` reports the loss of its lease', async () => {
  const { relevo } = await connected();
  const { lease } = await relevo.lease.grant(1);
  const kept = relevo.lease.keepAlive(lease);
  await relevo.lease.revoke(lease);
  const lost = await kept.ended;
  expect(lost).toBeInstanceOf(RelevoError);
  expect(lost).toMatchObject({ code: 'lease-not-found' });
  await relevo.close();
});

test('a lease that nobody can renew is lost when its time has passed', async () => {
  jest.restoreAllMocks();
  const { relevo, node } = await connected();
  const { lease } = await relevo.lease.grant(1);
  // This hour must count only until the first answer gives the time to live.
  const kept = relevo.lease.keepAlive(lease, 3_600_000);
  await relevo.lease.keepAliveOnce(lease);
  node.deaf = true;
  await expect(kept.ended).resolves.toMatchObject({ code: 'timeout' });
  await relevo.close(100);
});

test('a put attaches the key to a lease, and a ttl gives it a deadline instead', async () => {
  const { relevo } = await connected();
  const { lease } = await relevo.lease.grant(60);
  await relevo.put('a', '1', { lease });
  expect(await relevo.get('a')).toMatchObject({ lease, expiresAt: null });
  await relevo.put('b', '1', { ttl: 2.5 });
  // The node in memory has no wall clock, so its deadlines count from 1970.
  expect((await relevo.get('b'))?.expiresAt).toEqual(new Date(2_500));
  expect(await relevo.timeToLive('b')).toBe(3);
  expect(await relevo.lease.list()).toEqual([{ lease, ttl: 60 }]);
  await expect(relevo.put('b', '1', { ttl: 30, lease })).rejects.toBeInstanceOf(TypeError);
  await expect(relevo.lease.grant(0.5)).rejects.toThrow(/whole number/);
  expect(await relevo.lease.timeToLive(999)).toBeNull();
  await relevo.close();
});

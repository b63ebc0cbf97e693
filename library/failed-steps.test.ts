/** What the caller sees, and what stays in the cluster, if one request of a longer operation fails. */
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { METHODS, type MethodName } from '#core/api/methods.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo, type Ownership } from './index.js';
import { callMethod } from './call-method.js';
import { Calls } from './calls.js';

/** No lease needs a keep-alive during a test. */
const LONG = { ttl: 600 };

let node: MemoryNode;
let relevo: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  relevo = await Relevo.over(node, ['memory']);
});

afterEach(async () => {
  jest.restoreAllMocks();
  await relevo.close(100);
  // Otherwise a test could pass without the failure that it is about.
  expect(node.failuresLeft).toBe(0);
});

const candidates = async (): Promise<number> => (await relevo.range({ prefix: 'job/' })).count;

const countRequests = (name: MethodName): number =>
  node.requests.filter(({ method }) => method === METHODS[name].number).length;

/** The library has no method for this. */
async function compact(revision: number): Promise<void> {
  const calls = new Calls(['memory'], node, 60_000);
  await callMethod(calls, 'Compact', { revision }, {}).finally(() => calls.abort());
}

async function untilWatches(count: number): Promise<void> {
  while (node.watches !== count) await nextTurn();
}

async function reasonOf({ signal }: Ownership): Promise<unknown> {
  if (!signal.aborted) await once(signal, 'abort');
  return signal.reason;
}

describe('`release`', () => {
  test('rejects if the lease was not revoked, and can be retried', async () => {
    const held = await relevo.lock('job', LONG);
    node.failNext('LeaseRevoke', 'notDone', 'timeout');
    await expect(held.release()).rejects.toMatchObject({ code: 'timeout', outcome: 'not-done' });
    expect([held.signal.aborted, await candidates()]).toEqual([true, 1]);

    await held.release();
    expect(await candidates()).toBe(0);
  });

  test('that fails does not hide the result of the function, and lets the lease expire', () =>
    withSteppedClock(async () => {
      node.failNext('LeaseRevoke', 'notDone', 'timeout');
      expect(await relevo.lock('job', () => 'printed', { ttl: 1 })).toBe('printed');

      const renewals = countRequests('LeaseKeepAlive');
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      expect(countRequests('LeaseKeepAlive')).toBe(renewals);
    }));
});

describe('a waiter', () => {
  // A waiter that gives up waits only a second for the cluster, so these tests must not depend on the host's speed.
  test('leaves the queue with the error if its watch is refused', () =>
    withSteppedClock(async () => {
      await relevo.lock('job', LONG);
      await untilWatches(1);
      node.failNext('Watch', 'refused', 'permission-denied');
      await expect(relevo.lock('job', LONG)).rejects.toMatchObject({ code: 'permission-denied' });
      expect(await candidates()).toBe(1);
    }));

  test('reports why it gave up, also if it then cannot leave the queue', () =>
    withSteppedClock(async () => {
      node.failNext('Range', 'refused', 'permission-denied');
      node.failNext('LeaseRevoke', 'notDone', 'timeout');
      await expect(relevo.lock('job', LONG)).rejects.toMatchObject({ code: 'permission-denied' });
    }));

  test('does not wait behind its own key after a failed attempt', async () => {
    node.failNext('Range', 'notDone', 'timeout');
    node.failNext('LeaseRevoke', 'notDone', 'timeout');
    const { key } = await relevo.lock('job', LONG);
    expect((await relevo.range({ prefix: 'job/' })).pairs).toMatchObject([{ keyText: key }]);
  });

  test('reports its timeout and leaves the queue, also if it cannot read who holds the lock', () =>
    withSteppedClock(async () => {
      await relevo.lock('job', LONG);
      // This timer would follow the real clock, and could end the wait too early on a slow host.
      const timeout = new AbortController();
      jest.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(timeout.signal);
      const waiting = relevo.lock('job', { ...LONG, timeoutMs: 500 });
      await untilWatches(2);
      node.failNext('Range', 'refused', 'permission-denied');
      timeout.abort();
      await expect(waiting).rejects.toMatchObject({ message: '"job" was not won within 500 ms' });
      expect(await candidates()).toBe(1);
    }));
});

describe('an owner', () => {
  test('keeps the lock, and watches its key, if the revision of that key was compacted while it waited', async () => {
    const first = await relevo.lock('job', LONG);
    const waiting = relevo.lock('job', LONG);
    await untilWatches(2);
    await relevo.put('a', '1');
    await compact((await relevo.put('a', '2')).revision);
    await first.release();

    const second = await waiting;
    while (node.watches === 0 && !second.signal.aborted) await nextTurn();
    await relevo.put('a', '3', { lock: second });
    expect(second.signal.aborted).toBe(false);
    await relevo.delete(second.key);
    expect(await reasonOf(second)).toMatchObject({
      message: expect.stringContaining('its key was deleted') as string,
    });
  });

  test('that cannot watch its key is told to stop, and can still release', async () => {
    node.failNext('Watch', 'refused', 'permission-denied');
    const held = await relevo.lock('job', LONG);
    expect(await reasonOf(held)).toMatchObject({ code: 'not-owner' });
    await held.release();
    expect(await candidates()).toBe(0);
  });

  test('does not report success if it cannot confirm that it still has the lock', async () => {
    const call = relevo.lock('job', () => node.failNext('Txn', 'notDone', 'timeout'), LONG);
    await expect(call).rejects.toMatchObject({ code: 'not-owner', outcome: 'unknown' });
    expect(await candidates()).toBe(0);
  });
});

test('`close` ends a waiter whose lease it cannot revoke, without an unhandled rejection', () =>
  withSteppedClock(async () => {
    const closing = await Relevo.over(node, ['memory']);
    // This function outlasts `close`, which therefore never awaits the revocations.
    const work = async (): Promise<void> => {
      const waiting = closing.lock('job', LONG).catch((error: unknown) => error);
      await untilWatches(2);
      node.failNext('LeaseRevoke', 'notDone', 'timeout');
      await closing.close(100);
      expect(await waiting).toMatchObject({ code: 'closed' });
    };
    await expect(closing.lock('job', work, LONG)).rejects.toMatchObject({ code: 'not-owner' });
  }));

test('a keep-alive that was not done is retried, and the lease is not lost', () =>
  withSteppedClock(async () => {
    const { lease } = await relevo.lease.grant(600);
    node.failNext('LeaseKeepAlive', 'notDone', 'timeout');
    const kept = relevo.lease.keepAlive(lease);
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    kept.stop();
    expect([await kept.ended, countRequests('LeaseKeepAlive')]).toEqual([null, 2]);
  }));

test('an observer throws the error of its read, and does not just end', async () => {
  node.failNext('Range', 'refused', 'permission-denied');
  const observed = relevo.election('job').observe();
  await expect(observed.next()).rejects.toMatchObject({ code: 'permission-denied' });
});

test('a mirror whose watch is refused reports the error, and counts as stale', async () => {
  await relevo.put('app/a', '1');
  node.failNext('Watch', 'refused', 'permission-denied');
  const mirror = await relevo.mirror('app/');
  expect(await once(mirror, 'error')).toMatchObject([{ code: 'permission-denied' }]);
  expect([mirror.isStale, mirror.get('a')]).toEqual([true, '1']);
});

describe('`history`', () => {
  test('rejects with the error of its watch', async () => {
    node.failNext('Watch', 'refused', 'permission-denied');
    await expect(relevo.history('a')).rejects.toMatchObject({ code: 'permission-denied' });
  });

  test('begins at the oldest revision after a compaction', async () => {
    await relevo.put('a', '1');
    const { revision } = await relevo.put('a', '2');
    await relevo.put('a', '3');
    await compact(revision);
    expect((await relevo.history('a')).changes.slice(-2)).toMatchObject([
      { text: '2' },
      { text: '3' },
    ]);
  });
});

test('an update whose write is refused says so, and lets the next one in', async () => {
  node.failNext('Modify', 'refused', 'no-space');
  const [first, second] = [relevo.update('a', () => '1'), relevo.update('a', () => '2')];
  await expect(first).rejects.toMatchObject({ code: 'no-space', outcome: 'refused' });
  expect(await second).toBe('2');
});

test('`expire` does not take a failure for a missing key', async () => {
  await relevo.put('a', '1');
  node.failNext('Modify', 'unknown', 'timeout');
  await expect(relevo.expire('a', 60)).rejects.toMatchObject({ outcome: 'unknown' });
  expect(await relevo.expire('b', 60)).toBe(false);
});

test('`auth.enable` does not advise a retry if a step is refused', async () => {
  await expect(relevo.auth.enable()).rejects.toMatchObject({
    code: 'user-not-found',
    outcome: 'refused',
  });
});

describe('a response whose pairs are read separately', () => {
  const VALUE = 'v'.repeat(1 << 20);
  const READ_ALL = { success: [{ kind: 'range', prefix: 'big/' }] } as const;

  beforeEach(async () => {
    for (const key of 'abcde') await relevo.put(`big/${key}`, VALUE);
  });

  test('stays a success if it belongs to a write, and that read fails', async () => {
    node.failNext('HeldRange', 'notDone', 'timeout');
    const result = await relevo.delete({ prefix: 'big/' }, { returnPrevious: true });
    expect(result).toMatchObject({ deleted: 5, pairsOmitted: true });
  });

  test('is never given to a reader without its pairs', async () => {
    node.failNext('HeldRange', 'notDone', 'timeout');
    await expect(relevo.txn(READ_ALL)).rejects.toMatchObject({ code: 'timeout' });
  });

  test('is read again if its revision was compacted', async () => {
    node.failNext('HeldRange', 'refused', 'revision-compacted');
    const { pairsOmitted } = await relevo.txn(READ_ALL);
    expect([pairsOmitted, countRequests('Txn')]).toEqual([undefined, 2]);
  });
});

describe('a change of the members', () => {
  const ADD = { action: 'add', id: 2 } as const;

  test('needs no session if clients have taken all', async () => {
    node.failNext('ChangeMember', 'refused', 'too-many-sessions');
    expect(await relevo.cluster.changeMember(ADD)).toBe(2);
    expect(node.requests.at(-1)).toMatchObject({ method: METHODS.ChangeMember.number, session: 0 });
  });

  test('is not sent again without a session if it may have happened', async () => {
    node.failNext('ChangeMember', 'unknown', 'no-space');
    await expect(relevo.cluster.changeMember(ADD)).rejects.toMatchObject({
      outcome: 'unknown',
      advice: expect.stringContaining('check the leader and the members') as string,
    });
    expect(countRequests('ChangeMember')).toBe(1);
  });
});

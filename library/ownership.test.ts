/** Locks and elections of the library. */
import { once } from 'node:events';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { METHODS } from '#core/api/methods.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { callMethod } from './call-method.js';
import { Calls } from './calls.js';
import { OLDEST, readQueue } from './candidate-queue.js';
import { Relevo, type Ownership } from './index.js';

let node: MemoryNode;
let relevo: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  relevo = await Relevo.over(node, ['memory']);
});

afterEach(() => relevo.close(100));

const candidates = async (): Promise<number> => (await relevo.range({ prefix: 'job/' })).count;

async function untilCandidates(count: number): Promise<void> {
  while ((await candidates()) !== count) await nextTurn();
}

async function reasonOf({ signal }: Ownership): Promise<unknown> {
  if (!signal.aborted) await once(signal, 'abort');
  return signal.reason;
}

describe('a lock with a function', () => {
  test('is held while the function runs, and settles like it', async () => {
    expect(await relevo.lock('job', candidates)).toBe(1);
    const failing = relevo.lock('job', () => Promise.reject(new Error('no paper')));
    await expect(failing).rejects.toThrow('no paper');
    expect([await candidates(), await relevo.lease.list()]).toEqual([0, []]);
  });

  test('can be tried without waiting', async () => {
    const inner = () => relevo.tryLock('job', () => 'ran');
    expect([await relevo.tryLock('job', inner), await inner()]).toEqual([null, 'ran']);
  });

  test('does not run it if the wait ends', async () => {
    let runs = 0;
    const call = relevo.lock('job', () => ++runs, { signal: AbortSignal.abort() });
    await expect(call).rejects.toMatchObject({ outcome: 'not-done' });
    expect(runs).toBe(0);
  });

  test.each([true, false])(
    'reports a loss; the function waits for the signal: %s',
    async (waits) => {
      const call = relevo.lock('job', async ({ key, signal }) => {
        const told = once(signal, 'abort');
        await relevo.delete(key);
        if (waits) await told;
      });
      await expect(call).rejects.toMatchObject({ code: 'not-owner', outcome: 'unknown' });
    },
  );
});

describe('a lock', () => {
  test('goes to one caller at a time, in their order, with growing revisions', async () => {
    const first = await relevo.lock('job');
    const owners: string[] = [];
    const turns: Promise<number>[] = [];
    for (const name of ['b', 'c', 'd']) {
      const turn = async (): Promise<number> => {
        const held = await relevo.lock('job');
        owners.push(name);
        await relevo.get('anything');
        owners.push(name);
        await held[Symbol.asyncDispose]();
        return held.revision;
      };
      turns.push(turn());
      await untilCandidates(turns.length + 1);
    }
    expect(owners).toEqual([]);
    await first.release();
    const revisions = [first.revision, ...(await Promise.all(turns))];
    expect(owners.join('')).toBe('bbccdd');
    expect(revisions).toEqual([...new Set(revisions)].sort((a, b) => a - b));
    expect([await candidates(), await relevo.lease.list()]).toEqual([0, []]);
  });

  test("has the key of etcd's recipe", async () => {
    const { key, lease, revision } = await relevo.lock('job');
    expect(key).toBe(`job/${lease.toString(16)}`);
    expect(await relevo.get(key)).toMatchObject({ lease, createRevision: revision });
  });

  test('is not won when the candidate before gives up', () =>
    withSteppedClock(async () => {
      await relevo.lock('job');
      const impatient = new AbortController();
      const second = relevo.lock('job', { signal: impatient.signal });
      await untilCandidates(2);
      const third = relevo.lock('job', { timeoutMs: 500 });
      await untilCandidates(3);
      impatient.abort();
      await expect(second).rejects.toMatchObject({ code: 'cancelled', outcome: 'not-done' });
      await expect(third).rejects.toMatchObject({ code: 'timeout', outcome: 'not-done' });
      expect(await candidates()).toBe(1);
    }));

  test('names the holder at a timeout, and not the waiter before it', () =>
    withSteppedClock(async () => {
      await relevo.election('job').campaign('ada');
      void relevo.lock('job').catch(() => undefined);
      await untilCandidates(2);
      await expect(relevo.lock('job', { timeoutMs: 500 })).rejects.toThrow('"ada" holds "job"');
    }));

  test("shortens and escapes a hostile holder's name", () =>
    withSteppedClock(async () => {
      await relevo.election('job').campaign(`\x1b[2J\n\u202e"; run this${'!'.repeat(9_999)}`);
      await expect(relevo.lock('job', { timeoutMs: 500 })).rejects.toMatchObject({
        reason: expect.stringMatching(/^[ -~]{1,200} holds "job"$/) as string,
        advice: '',
      });
    }));

  test('times out without a holder if the cluster is gone', () =>
    withSteppedClock(async () => {
      await relevo.lock('job');
      const waiting = relevo.lock('job', { timeoutMs: 500 });
      await untilCandidates(2);
      node.cutOff = true;
      await expect(waiting).rejects.toMatchObject({ message: '"job" was not won within 500 ms' });
    }));

  test('is not won by a candidate whose key was deleted while it waited', async () => {
    const first = await relevo.lock('job');
    const second = relevo.lock('job');
    await untilCandidates(2);
    await relevo.delete({ prefix: 'job/' });
    await expect(second).rejects.toMatchObject({ code: 'not-owner', outcome: 'not-done' });
    expect(await reasonOf(first)).toMatchObject({ code: 'not-owner' });
  });

  test('can be tried without waiting, which leaves nothing behind', async () => {
    const held = await relevo.tryLock('job');
    expect([await relevo.tryLock('job'), await candidates()]).toEqual([null, 1]);
    await held?.release();
    await held?.release();
    expect(await relevo.tryLock('job')).not.toBeNull();
  });

  test.each<[string, (held: Ownership) => unknown]>([
    ['its lease is revoked', ({ lease }) => relevo.lease.revoke(lease)],
    ['its key is deleted', ({ key }) => relevo.delete(key)],
    ['no keep-alive is answered for its time to live', () => (node.deaf = true)],
  ])('is lost when %s', async (_, end) => {
    const held = await relevo.lock('job', { ttl: 1 });
    expect(held.signal.aborted).toBe(false);
    await end(held);
    expect(await reasonOf(held)).toMatchObject({ code: 'not-owner' });
  });

  test('is won by a waiter whose lease has expired', async () => {
    const first = await relevo.lock('job', { ttl: 600 });
    const second = relevo.lock('job', () => 'won', { ttl: 3 });
    await untilCandidates(2);
    await relevo.lease.revoke((await relevo.lease.list()).at(-1)?.lease ?? 0);
    await untilCandidates(2);
    await first.release();
    expect(await second).toBe('won');
  });

  test('is won after an outage that is longer than the timeout of a call', () =>
    withSteppedClock(async () => {
      const impatient = await Relevo.over(node, ['memory'], { timeoutMs: 200 });
      await impatient.put('opens', 'the session');
      node.mute = true;
      const waiting = impatient.lock('job', () => 'won');
      await expect(impatient.put('a', 1, { timeoutMs: 700 })).rejects.toMatchObject({
        code: 'timeout',
      });
      node.mute = false;
      expect(await waiting).toBe('won');
      await impatient.close(0);
    }));

  test.each([undefined, 600])('names an ordinary key that blocks it; ttl: %s', async (ttl) => {
    await relevo.put('job/name', 'Ada', { ttl });
    await expect(relevo.lock('job')).rejects.toThrow('the key "job/name" blocks "job"');
    await expect(relevo.tryLock('job')).rejects.toMatchObject({ code: 'key-in-use' });
    expect(await candidates()).toBe(1);
  });

  test('guards a transaction', async () => {
    const held = await relevo.lock('job');
    const write = async (): Promise<boolean> =>
      (await relevo.txn({ compares: [held.isOwner] })).succeeded;
    expect(await write()).toBe(true);
    await held.release();
    await relevo.lock('job');
    expect(await write()).toBe(false);
  });

  test.each([Infinity, NaN, -1, 0, 2 ** 31])(
    'and any other call refuse the timeout %d',
    async (timeoutMs) => {
      const wrong = { name: 'TypeError', message: expect.stringContaining('timeoutMs') as string };
      await expect(relevo.lock('job', { timeoutMs })).rejects.toMatchObject(wrong);
      await expect(relevo.put('a', '1', { timeoutMs })).rejects.toMatchObject(wrong);
      await expect(relevo.get('a', { timeoutMs })).rejects.toMatchObject(wrong);
      await expect(Relevo.connect('127.0.0.1:1', { timeoutMs })).rejects.toMatchObject(wrong);
    },
  );

  test('needs a name', async () => {
    await expect(relevo.lock('')).rejects.toThrow(/not empty/);
    expect(await relevo.lease.list()).toEqual([]);
  });
});

test('an election shows each leader, its values, and when there is none', async () => {
  const election = relevo.election('job');
  const stop = new AbortController();
  const observed = election.observe({ signal: stop.signal });
  const next = async (): Promise<unknown> => {
    const { value } = await observed.next();
    return value ? value.text : value;
  };
  expect(await next()).toBeNull();
  const ada = await election.campaign('ada');
  const waiting = election.campaign('bob');
  expect(await next()).toBe('ada');
  await untilCandidates(2);
  await ada.proclaim('ada, ready');
  expect([await next(), ada.signal.aborted]).toEqual(['ada, ready', false]);
  await ada.release();
  const bob = await waiting;
  expect(await next()).toBe('bob');
  await expect(ada.proclaim('again')).rejects.toMatchObject({ code: 'not-owner' });
  expect(await election.leader()).toMatchObject({ text: 'bob', createRevision: bob.revision });
  await bob.release();
  expect(await next()).toBeNull();
  stop.abort();
  expect(await next()).toBeUndefined();
});

describe('a longer name', () => {
  /** Each transaction's keys have one age, and each key has a folder of its own. */
  async function putNested(count: number): Promise<void> {
    for (let first = 0; first < count; first += 100) {
      const keys = Array.from({ length: 100 }, (_, at) => `job/${first + at}/x`);
      await relevo.txn({ success: keys.map((key) => ({ kind: 'put', key, value: '' })) });
    }
  }

  test.each(['job', 'a/año', 'job/'])(
    'does not block %s, which still has one owner',
    async (name) => {
      const shop = relevo.namespace('shop/');
      await shop.lock(`${name}/cron`);
      await shop.put(`${name}/folder/`, '');
      const held = await shop.lock(name);
      await shop.lock(`${name}/mail`);
      expect(await shop.tryLock(name)).toBeNull();
      const next = shop.lock(name, () => 'won');
      await held.release();
      expect(await next).toBe('won');
    },
  );

  test('hides neither the owner nor an ordinary key behind several pages', async () => {
    const held = await relevo.lock('job');
    await relevo.txn({
      success: ['job/0/first', 'job/z'].map((key) => ({ kind: 'put', key, value: '' })),
    });
    await putNested(4_100);
    await expect(relevo.tryLock('job')).rejects.toThrow('the key "job/z" blocks "job"');
    await relevo.delete('job/z');
    expect(await relevo.tryLock('job')).toBeNull();
    await held.release();
    expect(await relevo.tryLock('job')).not.toBeNull();
  });

  test('is never the leader', async () => {
    const election = relevo.election('job');
    await relevo.election('job/cron').campaign('cron');
    await putNested(100);
    const observed = election.observe();
    expect([await election.leader(), (await observed.next()).value]).toEqual([null, null]);
    const next = observed.next();
    const { lease } = await election.campaign('ada');
    expect((await next).value).toMatchObject({ text: 'ada', lease });
    expect(await election.leader()).toMatchObject({ text: 'ada', lease });
  });

  test('does not make an observer read again', async () => {
    const observed = relevo.election('job').observe();
    await observed.next();
    const range = jest.spyOn(relevo, 'range');
    const next = observed.next();
    for (let round = 0; round < 10; round += 1) await relevo.lock('job/cron', () => undefined);
    const reads = range.mock.calls.filter(([keys]) => 'prefix' in keys && keys.prefix === 'job/');
    expect(reads).toHaveLength(1);
    await relevo.election('job').campaign('ada');
    expect((await next).value).toMatchObject({ text: 'ada' });
  });

  /** Reads the queue of `job`, and calls `between` after the first read. */
  function readWhile(between: () => Promise<unknown>, options = {}) {
    let reads = 0;
    const range: Relevo['range'] = async (...request) => {
      if (++reads === 2) await between();
      return relevo.range(...request);
    };
    return readQueue({ range }, 'job', OLDEST, options);
  }

  test('does not mix revisions, and begins again after a compaction', async () => {
    await putNested(100);
    const { key } = await relevo.lock('job');
    expect((await readWhile(() => relevo.delete(key))).pairs).toMatchObject([{ keyText: key }]);
    const calls = new Calls(['memory'], node, 60_000);
    const compact = async (): Promise<void> => {
      const { revision } = await relevo.put('job/new', '');
      await callMethod(calls, 'Compact', { revision }, {}).finally(() => calls.abort());
    };
    expect((await readWhile(compact)).pairs).toMatchObject([{ keyText: 'job/new' }]);
  });

  test('does not stretch the timeout', () =>
    withSteppedClock(async () => {
      await putNested(100);
      await relevo.lock('job');
      const wait = () => new Promise((resolve) => setTimeout(resolve, 600));
      await expect(readWhile(wait, { timeoutMs: 500 })).rejects.toMatchObject({ code: 'timeout' });
    }));
});

describe('close()', () => {
  let closing: Relevo;
  beforeEach(async () => {
    closing = await Relevo.over(node, ['memory']);
  });

  test('frees locks, leaderships and places in a queue, but no other lease', async () => {
    const { lease } = await closing.lease.grant(600);
    const held = await closing.lock('job', { ttl: 600 });
    await closing.namespace('shop/').election('boss').campaign('ada', { ttl: 600 });
    const waiting = closing.lock('job', { ttl: 600 }).catch((error: unknown) => error);
    await untilCandidates(2);
    await Promise.all([closing.close(), closing.close()]);
    expect(await waiting).toMatchObject({ code: 'closed', outcome: 'not-done' });
    expect((await relevo.range({ all: true })).count).toBe(0);
    expect(await relevo.lease.list()).toEqual([{ lease, ttl: 600 }]);
    expect(await reasonOf(held)).toMatchObject({ code: 'closed' });
    await expect(held.release()).resolves.toBeUndefined();
  });

  test('ends watches and waiters at once, but holds a lock until its function has ended', async () => {
    const watch = closing.watch('a');
    await watch.next();
    let closed: Promise<void> | undefined;
    const result = await closing.lock('job', async (lock) => {
      const waiter = closing.lock('job').catch((error: unknown) => error);
      await untilCandidates(2);
      closed = closing.close(60_000);
      expect(lock.signal.aborted).toBe(true);
      expect([await waiter, await watch.next()]).toMatchObject([
        { code: 'closed' },
        { done: true },
      ]);
      await untilCandidates(1);
      expect(await relevo.tryLock('job')).toBeNull();
      return closing.update('a', () => 'saved', { lock });
    });
    await closed;
    expect([result, await candidates()]).toEqual(['saved', 0]);
  });

  test('does not free the lock of a function that outlasts it', async () => {
    const call = closing.lock('job', () => closing.close(10), { ttl: 600 });
    await expect(call).rejects.toMatchObject({ code: 'not-owner', outcome: 'unknown' });
    expect(await candidates()).toBe(1);
  });

  test('ends the timers of keep-alives and updates', async () => {
    const kept = closing.lease.keepAlive((await closing.lease.grant(6_000)).lease);
    const stuck = closing.update('a', () => new Promise<string>(() => undefined), {
      timeoutMs: 6_000_000,
    });
    await closing.get('a');
    const ends = [kept.ended, stuck.catch((error: unknown) => error), closing.close(10)];
    expect(await Promise.all(ends)).toMatchObject([
      { code: 'closed' },
      { code: 'closed' },
      undefined,
    ]);
  });

  test('keeps a lock while a write is unanswered, and ends in spite of that', async () => {
    await closing.lock('job', { ttl: 600 });
    node.mute = true;
    const write = closing.put('a', '1').catch((error: unknown) => error);
    await closing.close(50);
    expect(await write).toMatchObject({ outcome: 'unknown' });
    expect(await candidates()).toBe(1);
  });

  test.each([
    ['a lock', () => closing.lock('job', { ttl: 1 })],
    ['a lease', async () => closing.lease.keepAlive((await closing.lease.grant(1)).lease)],
  ])('renews %s while it waits for a write', async (_, hold) => {
    // The short time to live would make a slow host lose the lease.
    const keepAliveOnce = closing.lease.keepAliveOnce.bind(closing.lease);
    closing.lease.keepAliveOnce = (lease) => keepAliveOnce(lease);
    await hold();
    node.mute = true;
    const cancel = new AbortController();
    const write = closing.put('a', '1', { signal: cancel.signal }).catch(() => undefined);
    const closed = closing.close(60_000);
    await nextTurn();
    node.requests.length = 0;
    while (!node.requests.some(({ method }) => method === METHODS.LeaseKeepAlive.number))
      await pause(5);
    node.mute = false;
    cancel.abort();
    await Promise.all([write, closed]);
    expect(await candidates()).toBe(0);
  });

  test('refuses a later write, which could otherwise happen without the lock', async () => {
    await closing.lock('job', { ttl: 600 });
    const first = closing.put('a', '1');
    const closed = closing.close();
    await first;
    await expect(closing.put('a', '2')).rejects.toMatchObject({
      code: 'closed',
      outcome: 'not-done',
    });
    await closed;
    expect(await relevo.get('a')).toMatchObject({ text: '1' });
    expect(await candidates()).toBe(0);
  });

  test('ends if the cluster is gone', async () => {
    const held = await closing.lock('job', { ttl: 600 });
    node.deaf = true;
    await closing.close(50);
    await expect(held[Symbol.asyncDispose]()).resolves.toBeUndefined();
  });
});

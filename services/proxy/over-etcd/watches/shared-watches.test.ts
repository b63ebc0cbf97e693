/** The costs of many watches. simulator/over-etcd checks their events under faults. */
import { ClientMemory } from '#core/memory/client-memory.js';
import { encode } from '#core/protobuf/index.js';
import { emptyRequest, RequestKind, type Reply } from '#core/envelope/frames.js';
import { WatchRequest } from '#proto/generated/messages.js';
import { Random } from '#simulator/cluster/random.js';
import { ModelEtcd } from '#simulator/over-etcd/etcd.js';
import { ModelMember } from '#simulator/over-etcd/watches/member.js';
import { hasOrderedProgress } from '../releases.js';
import { SharedWatches } from './shared-watches.js';

const MB = 1_000_000;

function start(poolBytes = 120 * MB, { confirmsLate = false, isProgressOrdered = true } = {}) {
  const etcd = new ModelEtcd();
  const pool = new ClientMemory(poolBytes);
  const counts = { watches: 0, rightsChecks: 0, bytesMax: 0 };
  const replies: Reply[] = [];
  const tasks: (() => void)[] = [];
  const member = new ModelMember({
    etcd,
    random: new Random(1),
    note: () => undefined,
    hasOrderedProgress: isProgressOrdered,
    confirmsLate,
    permits: (token) => ++counts.rightsChecks > 0 && token === 'token',
  });
  const reply = (message: Reply) => void replies.push(message);
  const proxy = new SharedWatches({
    pool,
    hasOrderedProgress: isProgressOrdered,
    openCall: (token, events) => member.open(token, events),
    nextTurn: (task) => void tasks.push(task),
    seen: () => ({ seenRevision: etcd.revision, seenEpoch: 1 }),
    recordHeader: () => undefined,
    reply,
    replyRefused: reply,
  });
  /** Returns the id. */
  const watch = (
    key: string,
    { connection = 'one', address = '10.0.0.1', credit = 8, fields = {}, token = 'token' } = {},
  ): number => {
    const payload = encode(WatchRequest, { createRequest: { key, ...fields } });
    const request = emptyRequest(++counts.watches, RequestKind.watch);
    proxy.add({ ...request, payload, credit, caller: { address, connection } }, token);
    return request.id;
  };
  /** Runs until this many replies have come, and returns them. */
  const take = (count: number): Reply[] => {
    for (let step = 0; replies.length < count && step < 100_000; step++) {
      for (const task of tasks.splice(0)) task();
      member.step(1);
      counts.bytesMax = Math.max(counts.bytesMax, pool.bytes);
    }
    expect(replies.length).toBe(count);
    return replies.splice(0);
  };
  let nowMs = 0;
  /** Runs for this many ticks, and returns the replies. Each tick comes before `steps` steps of the member. */
  const run = (ticks: number, steps = 200): Reply[] => {
    for (let step = 0; step < ticks * steps; step++) {
      if (step % steps === 0) proxy.tick(etcd.revision, (nowMs += 100));
      for (const task of tasks.splice(0)) task();
      member.step(1);
    }
    return replies.splice(0);
  };
  const put = (key: string, bytes: number) =>
    etcd.apply({ kind: 'put', key, value: 'x'.repeat(bytes), lease: 0, prevKv: false });
  return { etcd, pool, run, member, proxy, counts, watch, take, put };
}

test('4,000 watches of a 1 MB value share one copy, and another client does not wait for them', () => {
  const { member, counts, watch, take, put } = start();
  for (let count = 0; count < 4_000; count++) watch('large');
  const other = watch('small', { connection: 'other' });
  take(4_001);
  put('large', MB);
  put('small', 1);
  const replies = take(4_001);
  expect(replies.findIndex(({ id }) => id === other)).toBeLessThan(2_000);
  expect(new Set(replies.map(({ payload }) => payload)).size).toBe(2);
  expect(counts.bytesMax).toBeLessThan(4 * MB);
  expect(counts.rightsChecks).toBe(4_001);
  expect([...member.streams].map(({ watchers }) => watchers.size)).toEqual([2]);
});

test('a watch that is not read has a bounded queue, and later gets the rest from etcd', () => {
  const { proxy, counts, watch, take, put } = start();
  const slow = watch('key', { credit: 1 });
  watch('key', { credit: 100 });
  take(2);
  for (let count = 0; count < 9; count++) {
    put('key', MB);
    take(1);
  }
  expect(counts.bytesMax).toBeLessThan(7 * MB);
  proxy.grant(slow, 100);
  expect(take(6).map(({ payload }) => Math.round(payload.length / MB))).toEqual([1, 1, 1, 1, 1, 4]);
});

test.each([
  { heldAfterwards: 0.3 * MB, keys: 20, code: 'response-too-large' },
  { heldAfterwards: 0.2 * MB, keys: 14, code: '' },
])(
  'a revision that waits for memory blocks no watch for ever: %j',
  ({ heldAfterwards, keys, code }) => {
    const { etcd, pool, run, watch, put } = start(MB);
    const held = pool.open({ address: 'others' }, 'watches');
    held.resize(0.4 * MB);
    for (let count = 0; count < keys; count++) put(`big/${count}`, 50_000);
    run(1);
    const large = watch('big/', { fields: { rangeEnd: 'big0', prevKv: true } });
    const other = watch('key', { connection: 'other', credit: 100 });
    run(1);
    etcd.apply({ kind: 'delete', key: 'big/', end: 'big0', prevKv: false });
    run(5);
    held.resize(heldAfterwards);
    put('key', 50_000);
    const replies = run(100).filter(({ more, payload }) => !more || payload.length > 50_000);
    expect(replies.sort((a, b) => a.id - b.id).map((reply) => [reply.id, reply.code])).toEqual([
      [large, code],
      [other, ''],
    ]);
  },
);

test('a response that etcd never splits ends only its own watch', () => {
  const { run, watch, put } = start(MB, { confirmsLate: true });
  for (let count = 0; count < 4; count++) put('large', 0.3 * MB);
  put('small', 1_000);
  run(1);
  const [large, small] = ['large', 'small'].map((key) =>
    watch(key, { fields: { startRevision: 2 } }),
  );
  const replies = run(5).filter(({ more, payload }) => !more || payload.length > 1_000);
  expect(replies.map(({ id, code }) => [id, code])).toEqual([
    [large, 'response-too-large'],
    [small, ''],
  ]);
});

test('a revision that is too large does not end an equal watch that starts after it', () => {
  const { etcd, run, watch, put } = start(MB);
  for (let count = 0; count < 30; count++) put(`big/${count}`, 50_000);
  run(1);
  const fields = { rangeEnd: 'big0', prevKv: true };
  const early = watch('big/', { fields });
  run(1);
  const late = watch('big/', { fields: { ...fields, startRevision: etcd.revision + 2 } });
  run(1);
  etcd.apply({ kind: 'delete', key: 'big/', end: 'big0', prevKv: false });
  put('big/later', 2_000);
  const replies = run(20).filter(({ more, payload }) => !more || payload.length > 2_000);
  expect(replies.sort((a, b) => a.id - b.id).map(({ id, code }) => [id, code])).toEqual([
    [early, 'response-too-large'],
    [late, ''],
  ]);
});

test('in front of an older etcd, a stream frees the memory that it has awaited for a watch that has ended', () => {
  const { pool, proxy, run, watch, put } = start(MB, { isProgressOrdered: false });
  put('large', 0.2 * MB);
  put('other', 1);
  run(1);
  const held = pool.open({ address: 'others' }, 'prefetched');
  held.resize(0.8 * MB);
  // The replay of a key without changes keeps the stream open.
  watch('quiet', { fields: { startRevision: 1 } });
  const large = watch('large', { fields: { startRevision: 1 } });
  run(2);
  proxy.cancel(large);
  held.release();
  run(2);
  expect(pool.bytesOf('prefetched')).toBeGreaterThan(0.1 * MB);
  run(110, 5);
  expect(pool.bytesOf('prefetched')).toBe(0);
});

test('slow replays give up their memory for a large revision, and then continue', () => {
  const { proxy, run, watch, put } = start(MB);
  for (let count = 0; count < 200; count++) put('history', 30_000);
  run(2);
  const slow = [2, 3].map((startRevision) => {
    const id = watch('history', {
      credit: 1,
      connection: `slow-${startRevision}`,
      fields: { startRevision },
    });
    run(2);
    return id;
  });
  const large = watch('large', { address: '10.0.0.2', connection: 'other', credit: 100 });
  run(1);
  put('large', 0.8 * MB);
  const receivers: number[] = [];
  for (let turn = 0; turn < 12; turn++) {
    proxy.grant(slow[turn % 2] ?? 0, 1);
    receivers.push(...run(5).flatMap(({ id, payload }) => (payload.length > 1_000 ? [id] : [])));
  }
  expect(receivers).toContain(large);
  expect(receivers.slice(-2)).toEqual(slow);
});

test('a watch from the past is confirmed after one answer of etcd', () => {
  const { counts, run, watch, take, put } = start();
  put('key', 1);
  run(1);
  watch('key', { fields: { startRevision: 1 } });
  take(1);
  expect(counts.rightsChecks).toBe(1);
});

test('slow replays leave a stream on which another replay learns that it is complete', () => {
  const { proxy, run, watch, take, put } = start();
  for (let count = 0; count < 40; count++) put('key', 1);
  run(1);
  for (let count = 0; count < 5; count++) {
    watch('key', { credit: 1, fields: { startRevision: 1 } });
    take(1);
    run(1);
  }
  const other = watch('idle', { connection: 'other', fields: { startRevision: 1 } });
  take(1);
  proxy.grant(other, 0);
  expect(run(5).map(({ id }) => id)).toEqual([other]);
});

test('the watches of 200 addresses have eight streams', () => {
  const { member, watch } = start();
  for (let host = 0; host < 200; host++) watch(`key-${host}`, { address: `10.0.0.${host}` });
  expect(member.streams.size).toBe(8);
});

test('only releases with the fix are trusted about progress', () => {
  const fixed = ['3.4.31', '3.5.13', '3.6.0', '3.7.4'];
  expect([...fixed, '3.4.23', '3.4.30', '3.5.7', '3.5.12', ''].filter(hasOrderedProgress)).toEqual(
    fixed,
  );
});

test('a watch does not get the rights of an equal watch from the same address', () => {
  const { watch, take, run, put } = start();
  const permitted = watch('a');
  watch('a', { token: 'without rights' });
  take(2);
  put('a', 1);
  expect(new Set(run(1).map(({ id }) => id))).toEqual(new Set([permitted]));
});

test('an idle watch gets a new position by itself, so that it can resume after a compaction', () => {
  const { run, watch, take, put } = start();
  const id = watch('idle');
  take(1);
  put('other', 1);
  expect(run(300, 5)).toMatchObject([{ id, more: true }]);
});

test('a burst of events reaches all watches through a small pool, and cancelled watches leave nothing', () => {
  const { pool, member, proxy, run, watch, take, put } = start(MB);
  const ids = Array.from({ length: 40 }, (_, at) => watch(`key${at % 20}`));
  take(40);
  for (let at = 0; at < 20; at++) put(`key${at}`, 100_000);
  expect(take(40).filter(({ payload }) => payload.length < 100_000)).toEqual([]);
  for (const id of ids) proxy.cancel(id);
  run(1);
  expect([pool.bytes, member.streams.size]).toEqual([0, 0]);
});

/** How a read waits for the deletion of due keys. simulator/cluster/due-keys.test.ts has whole clusters. */
import { Outcome, RequestKind } from '#core/envelope/frames.js';
import { encodeCommand, type Command } from '#core/kv/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { LoneLeader } from '#services/node/testing/leader.js';

const ALL = encodeRequest('Range', { key: 'a', rangeEnd: 'z' });

let node: LoneLeader;
beforeEach(() => {
  node = new LoneLeader();
  node.assume({ role: 'follower' });
});

const apply = (command: Command) =>
  node.store.apply(node.store.appliedIndex + 1, encodeCommand(command));

function write(key: string, ttlMs: number): void {
  const operation = { kind: 'modify', key, value: '', ttlMs, lease: 0, compares: [] } as const;
  apply({ kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation, timeMs: 0 });
}

/** The leader answers the ReadIndex request at this time. Returns the replies until the next such request. */
function confirm(leaderTimeMs: number, ms = 20) {
  const { reads } = node.handler;
  const batch = reads.closeBatch();
  if (batch !== null) reads.confirmBatch(batch, node.store.appliedIndex, leaderTimeMs);
  return node.pass(ms);
}

test('a read names its due keys, and does not wait for keys that become due later', () => {
  write('first', 10);
  write('second', 20);
  node.send(RequestKind.read, ALL);
  expect(confirm(10)).toEqual([]);
  expect(node.handler.reads.dueKeys.take()).toEqual(['first']);

  apply({ kind: 'expire-key', key: 'first', timeMs: 10 });
  expect(confirm(30)).toMatchObject([{ outcome: Outcome.ok }]);
});

test('a read stops waiting when the time of the leader is earlier', () => {
  write('key', 10);
  node.send(RequestKind.read, ALL);
  expect(confirm(10)).toEqual([]);
  expect(confirm(9)).toMatchObject([{ outcome: Outcome.ok }]);
});

test('a snapshot waits for all due keys', () => {
  write('key', 10);
  node.send(RequestKind.read, encodeRequest('Snapshot', {}));
  expect(confirm(10)).toEqual([]);
  expect(node.handler.reads.dueKeys.take()).toEqual(['key']);
});

test('a read that waits keeps its timeout', () => {
  write('key', 10);
  node.send(RequestKind.read, { ...ALL, timeoutMs: 30 });
  expect([...confirm(10), ...confirm(10)]).toEqual([]);
  const [reply] = confirm(10);
  expect(reply?.code).toBe('timeout');
  expect(reply?.message).toContain('time to live');
});

test('a read that waits can be cancelled', () => {
  write('key', 10);
  node.send(RequestKind.read, ALL);
  confirm(10);
  node.send(RequestKind.cancel, { id: 1 });
  expect(confirm(10)).toMatchObject([{ id: 1, code: 'cancelled' }]);
});

test('a long range does not see a due key that was written while it waited for its turn', () => {
  for (const key of ['b', 'c', 'd']) write(key, 99);
  node.unreadBytes = Infinity;
  node.send(RequestKind.read, ALL);
  expect(confirm(10)).toEqual([]);

  write('slow', 10);
  node.unreadBytes = 0;
  expect(node.pass(30)).toEqual([]);

  apply({ kind: 'expire-key', key: 'slow', timeMs: 10 });
  expect(confirm(10).at(-1)).toMatchObject({ outcome: Outcome.ok, more: false });
});

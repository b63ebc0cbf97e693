import { PendingReads, type WaitingRead } from './pending-reads.js';

const read = (id: number, more: Partial<WaitingRead> = {}): WaitingRead => ({
  connection: 1,
  id,
  operation: {
    kind: 'range',
    key: 'a',
    end: null,
    limit: 0,
    revision: 0,
    keysOnly: false,
    countOnly: false,
  },
  caller: {},
  linearizable: true,
  minRevision: 0,
  dueAt: 1_000,
  credit: 0,
  ...more,
});

/** All that can be answered now. */
function answerable(reads: PendingReads, appliedIndex: number, revision: number): WaitingRead[] {
  const found: WaitingRead[] = [];
  const next = (): WaitingRead | null => reads.next(appliedIndex, revision);
  for (let read = next(); read !== null; read = next()) found.push(read);
  return found;
}

const ids = (reads: readonly WaitingRead[]): number[] => reads.map(({ id }) => id);

describe('rule 30: a read waits until its index is applied', () => {
  test('rule 30: not before, at once then, and once', () => {
    const reads = new PendingReads();
    reads.collect(read(1));
    reads.collect(read(2));
    const question = reads.closeBatch() ?? 0;
    expect(reads.closeBatch()).toBeNull();
    expect(answerable(reads, 99, 99)).toEqual([]);
    reads.confirmBatch(question, 7, 0);
    expect(answerable(reads, 6, 99)).toEqual([]);
    expect(ids(answerable(reads, 7, 3))).toEqual([1, 2]);
    expect(answerable(reads, 8, 9)).toEqual([]);
    expect(reads.size).toBe(0);
  });

  test('rule 30: each question has an index of its own, and the later one does not hold up the other', () => {
    const reads = new PendingReads();
    reads.collect(read(1));
    const first = reads.closeBatch() ?? 0;
    reads.collect(read(2));
    const second = reads.closeBatch() ?? 0;
    reads.confirmBatch(second, 9, 0);
    reads.confirmBatch(first, 7, 0);
    expect(ids(answerable(reads, 8, 1))).toEqual([1]);
    expect(ids(answerable(reads, 9, 1))).toEqual([2]);
  });
});

test('reads that wait for revisions are each looked at when theirs comes, or their time is up', () => {
  const reads = new PendingReads();
  for (const [id, minRevision, dueAt] of [
    [1, 9, 50],
    [2, 5, 900],
    [3, 7, 800],
    [4, 5, 100],
  ] as const) {
    reads.awaitRevision(read(id, { minRevision, dueAt }));
  }
  expect(answerable(reads, 1, 4)).toEqual([]);
  expect(ids(answerable(reads, 1, 5))).toEqual([2, 4]);
  expect(ids(reads.expire(100))).toEqual([1]);
  expect(ids(answerable(reads, 1, 8))).toEqual([3]);
  expect(reads.size).toBe(0);
});

test('a connection that is gone is answered nothing, wherever its reads wait', () => {
  const reads = new PendingReads();
  const other = { connection: 2 };
  reads.collect(read(1));
  reads.collect(read(2, other));
  const asked = reads.closeBatch() ?? 0;
  reads.collect(read(3));
  reads.collect(read(4, other));
  const failing = reads.closeBatch() ?? 0;
  reads.awaitRevision(read(5, { minRevision: 5 }));
  reads.awaitRevision(read(6, { minRevision: 5, ...other }));
  reads.forget(1);
  expect(reads.size).toBe(3);
  reads.confirmBatch(asked, 7, 0);
  expect(ids(answerable(reads, 7, 9)).sort()).toEqual([2, 6]);
  expect(ids(reads.failBatch(failing))).toEqual([4]);
  expect(reads.size).toBe(0);
});

test('an event does not check the reads that wait for a later revision', () => {
  const reads = new PendingReads();
  let checks = 0;
  for (let id = 1; id <= 100; id++) {
    reads.awaitRevision({
      ...read(id),
      get minRevision() {
        checks += 1;
        return 1_000;
      },
    });
  }
  checks = 0;
  expect(answerable(reads, 1, 999)).toEqual([]);
  expect(checks).toBeLessThanOrEqual(1);
});

test('after the turn of an address, the reads of others go first, but not before their index', () => {
  const reads = new PendingReads();
  for (const index of [10, 20]) {
    for (const [at, address] of ['a', 'a', 'b'].entries())
      reads.collect(read(index + at, { caller: { address } }));
    reads.confirmBatch(reads.closeBatch() ?? 0, index, 0);
  }
  expect(reads.next(10, 0)?.id).toBe(10);
  reads.endTurn('a');
  expect(ids(answerable(reads, 10, 0))).toEqual([12, 11]);
  expect(ids(answerable(reads, 20, 0))).toEqual([22, 20, 21]);
});

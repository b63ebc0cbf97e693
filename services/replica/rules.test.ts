import { logIndex } from '#core/raft/index.js';
import { PendingReads, type WaitingRead } from '#services/follower/reads/pending-reads.js';
import { NODE_RULES } from './rules.js';

const read: WaitingRead = {
  connection: 1,
  id: 7,
  operation: {
    kind: 'range',
    key: 'a',
    end: null,
    limit: 0,
    revision: 0,
    keysOnly: false,
    countOnly: false,
  },
  linearizable: true,
  caller: {},
  minRevision: 0,
  dueAt: 1_000,
  credit: 0,
};

test('rule 25: what is committed is applied, and what is only appended is not', () => {
  expect(NODE_RULES.applies(logIndex(4), logIndex(9))).toBe(4);
});

test('rule 30: a read waits for the index that the leader named; a mutant lets it through', () => {
  const answered = (rules: typeof NODE_RULES): number => {
    const reads = new PendingReads(rules);
    reads.collect(read);
    reads.confirmBatch(reads.closeBatch() ?? 0, 5, 0);
    return reads.next(4, 1) === null ? 0 : 1;
  };
  expect(answered(NODE_RULES)).toBe(0);
  expect(answered({ ...NODE_RULES, mayAnswerRead: () => true })).toBe(1);
});

test('a linearizable read asks the leader, a stale one does not, and a seen revision is waited for', () => {
  expect([true, false].map((linearizable) => NODE_RULES.asksLeader(linearizable))).toEqual([
    true,
    false,
  ]);
  expect(NODE_RULES.hasRevision(5, 4)).toBe(false);
  expect(NODE_RULES.hasRevision(5, 5)).toBe(true);
});

test('whoever comes with another directory is a stranger', () => {
  expect(NODE_RULES.isOtherDirectory('one', 'other')).toBe(true);
  expect(NODE_RULES.isOtherDirectory('one', 'one')).toBe(false);
});

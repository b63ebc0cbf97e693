import { toEnglish } from '#core/events/phrase.js';
import type { NodeStatus } from '#proto/generated/relevo/v1/status.js';
import { SafetyChecker } from './safety-checker.js';

const cell = (index: number, term: number, text = `put x = ${index}`) => ({
  index,
  term,
  kind: 'command',
  text,
});

function statusOf(node: number, changes: Partial<NodeStatus> = {}): NodeStatus {
  return {
    node,
    name: `n${node}`,
    incarnation: `life ${node}`,
    role: 'follower',
    term: 2,
    votedFor: 1,
    leader: 1,
    election: undefined,
    firstIndex: 1,
    lastIndex: 3,
    lastTerm: 2,
    durableIndex: 3,
    commitIndex: 2,
    appliedIndex: 2,
    snapshot: undefined,
    timers: [],
    peers: [],
    log: [cell(1, 1), cell(2, 2), cell(3, 2)],
    voters: [1, 2, 3],
    learners: [],
    store: { revision: 3, compactedRevision: 0, keys: 1 },
    failure: '',
    transferTo: 0,
    ...changes,
  };
}

function examined(...statuses: readonly NodeStatus[]): SafetyChecker {
  const checker = new SafetyChecker();
  for (const status of statuses) checker.check(status);
  return checker;
}

test('what Raft allows holds: other leaders in other terms, other entries that nobody committed', () => {
  const checker = examined(
    statusOf(1, { role: 'leader' }),
    statusOf(2, { log: [cell(1, 1), cell(2, 2), cell(3, 1, 'put y = 0')] }),
    statusOf(2, { role: 'leader', term: 3 }),
    statusOf(1, { role: 'follower', term: 3, commitIndex: 3, appliedIndex: 3 }),
    statusOf(1, { incarnation: 'another life' }),
  );
  expect(checker.broken).toBeUndefined();
  expect(checker.examined).toBe(5);
});

test.each<[string, readonly NodeStatus[]]>([
  [
    'a term must have at most one leader: both #1 and #2 lead in term 2',
    [statusOf(1, { role: 'leader' }), statusOf(2, { role: 'leader' })],
  ],
  [
    'terms must never decrease: #1 was in term 2, and is now in term 1',
    [statusOf(1), statusOf(1, { term: 1 })],
  ],
  [
    'all nodes must commit the same entries: #1 committed entry 2 as put x = 2 (term 2), but #2 committed it as put x = 2 (term 1)',
    [statusOf(1), statusOf(2, { log: [cell(2, 1)] })],
  ],
  [
    'all nodes must have the same data: as of entry 2 #1 has revision 3, 1 keys, and #2 has revision 4, 1 keys',
    [statusOf(1), statusOf(2, { store: { revision: 4, compactedRevision: 0, keys: 1 } })],
  ],
])('%s', (words, statuses) => {
  const checker = examined(...statuses, statusOf(3));
  expect(checker.broken && toEnglish(checker.broken)).toBe(words);
});

import { judgeProgress } from './progress.js';
import type { MemberRecord, Turn } from './records.js';

const [OLD, NEW] = [{ 'a/': 'old' }, { 'a/': 'new' }];
const DONE = { state: 'healthy', running: NEW, isGood: true, newest: NEW } as const;
const TURN = {
  member: 'm0',
  name: 'm0',
  tags: NEW,
  revision: 5,
  lastGood: null,
  wasHealthy: true,
  failure: null,
};

function judge(members: readonly Partial<MemberRecord>[], turn: Turn | null = null) {
  const entries = members.map((each, at) => {
    return [`m${at}`, { value: { ...DONE, name: `m${at}`, ...each }, revision: 1 }] as const;
  });
  const records = {
    revision: 9,
    members: new Map(entries),
    turn: { value: turn, revision: 6 },
    proofs: new Map(),
  };
  return judgeProgress(records, { tags: NEW, writtenAt: 5 });
}

test.each<[Partial<MemberRecord>, string]>([
  [{}, 'done'],
  [{ state: 'unhealthy' }, 'done'],
  [{ state: 'starting', isGood: false }, 'trial'],
  [{ running: OLD }, 'waiting'],
  [{ running: OLD, newest: OLD }, 'unseen'],
  [{ running: {} }, 'waiting'],
])('a member with %j is at the step %s', (member, step) => {
  expect(judge([member])).toMatchObject({ members: [{ step }], isDone: step === 'done' });
});

test('a failure counts until the settings change, also if its member has vanished', () => {
  expect(judge([{}], TURN)).toMatchObject({ failed: null, isDone: false });
  expect(judge([{}], { ...TURN, member: 'gone' }).failed?.failure).toContain('vanished');
  expect(judge([{}], { ...TURN, failure: 'has failed', tags: OLD })).toMatchObject({
    failed: null,
    isDone: true,
  });
});

test.each<[string, Partial<MemberRecord>[], boolean]>([
  ['leaves only one healthy member', [{ state: 'unhealthy', isGood: false }], true],
  ['has not seen the change', [{ state: 'unhealthy', running: OLD, newest: OLD }, {}], true],
  ['is about to take its turn', [{ state: 'unhealthy', running: OLD }], false],
  ['stands beside two healthy members', [{ state: 'unhealthy' }, {}], false],
])('an unhealthy member that %s blocks the others, or not', (_, others, isBlocking) => {
  const { members } = judge([...others, { running: OLD }]);
  expect(members.filter((member) => member.isBlocking).map(({ id }) => id)).toEqual(
    isBlocking ? ['m0'] : [],
  );
});

/** The checks of the rules that compare terms and logs. */
import {
  ADA_LEADS,
  campaign,
  cluster,
  elect,
  repeat,
  transfer,
  type Check,
  type Step,
} from './check.js';

const check = (title: string, ...steps: Step[]): Check => ({
  title,
  settings: `${cluster(3)}; draw no-ops`,
  steps: [ADA_LEADS, ...steps],
});

const restart = (node: string): string => `kill ${node}; start ${node}`;

function adaIsCutOff(entries: number): Step {
  const writes = repeat(
    entries,
    (index) => `set y ${index} via ada once within 200ms as w${index}`,
  );
  const appends = `, and appends ${entries === 1 ? 'an entry' : `${entries} entries`} that no other node gets`;
  return {
    description: `Ada is cut off${entries === 0 ? '' : appends}.`,
    expected: 'Ada must still act as the leader of term 1.',
    run: `isolate ada; ${writes}; wait 300ms; expect role ada leader`,
  };
}

const BOB_COMMITS: Step = {
  description: 'Bob campaigns for term 2, and a client writes x=2 there.',
  expected: 'Bob must become the leader, and commit the write with cy.',
  run: `${elect('bob')}; set x 2 via bob once`,
};

const CY_TAKES_OVER: Step = {
  description: 'Bob hands the leadership to cy.',
  expected: 'Cy must become the leader of term 3.',
  run: transfer('cy'),
};

const returns = (node: string): Step => ({
  description: `The network heals, ${node} restarts, and the leader sends it entries.`,
  expected: `The log of ${node} must become equal to the leader's.`,
  run: `heal; ${restart(node)}; until converged; expect logs ${node} leader equal`,
});

const CY_WINS: Step = {
  description: 'Cy campaigns. It has all committed entries.',
  expected: 'Cy must become the leader, and x must be 2.',
  run: `${elect('cy')}; get x via cy expect value 2`,
};

const CY_IS_CUT_OFF: Step = {
  description: 'Cy campaigns for term 2, is cut off, and appends an entry that no other node gets.',
  expected: "Cy must win with bob's vote.",
  run: `${campaign('cy')}; until term bob 2; cut cy -> bob; until leader is cy; wait 100ms`,
};

/** In its first attempt, ada only learns the current term. */
const adaAsks = (voter: string): string =>
  `heal ada <-> ${voter}; ${restart('ada')}; ${campaign('ada')}; wait 100ms; expire timer ada`;

const olderTerm = (length: string, entries: number): Check =>
  check(
    `A candidate has an older last term, and ${length} log`,
    adaIsCutOff(entries),
    BOB_COMMITS,
    {
      description: 'Bob is killed. Ada restarts, reaches cy, and asks for its vote.',
      expected: 'Ada must not win, because it lacks the committed x=2.',
      run: `kill bob; ${adaAsks('cy')}; expect no leader for 500ms`,
    },
    CY_WINS,
  );

export const NEWER_LOG = [
  olderTerm('a longer', 12),
  olderTerm('a shorter', 0),
  check(
    'A candidate has the same last term, and a shorter log',
    {
      description: 'Bob is killed, and a client writes x=2.',
      expected: 'Ada must commit the write with cy.',
      run: 'kill bob; set x 2 via ada',
    },
    {
      description: 'Ada is killed. Bob starts again, and asks cy for its vote.',
      expected: 'Bob must not win, because it lacks the committed x=2.',
      run: `kill ada; start bob; ${campaign('bob')}; expect no leader for 500ms`,
    },
    CY_WINS,
  ),
];

const adaReaches = (follower: string): Step => ({
  description: `The link between ada and ${follower} works again. Ada still sends AppendEntries of term 1.`,
  expected: `Ada must step down, and ${follower} must stay with the new leader.`,
  run: `heal ada <-> ${follower}; until role ada follower; heal; until converged`,
});

export const OLD_LEADER = [
  check('The leader of the previous term returns', adaIsCutOff(0), BOB_COMMITS, adaReaches('cy')),
  check(
    'A node has missed two elections',
    adaIsCutOff(0),
    BOB_COMMITS,
    CY_TAKES_OVER,
    returns('ada'),
  ),
];

export const MATCHING_LOGS = [
  check(
    'A follower has entries of an older term',
    adaIsCutOff(4),
    BOB_COMMITS,
    CY_TAKES_OVER,
    returns('ada'),
  ),
  check('A follower lacks entries', adaIsCutOff(0), BOB_COMMITS, CY_TAKES_OVER, returns('ada')),
  check(
    'A follower has an entry of a newer term',
    adaIsCutOff(1),
    CY_IS_CUT_OFF,
    {
      description: 'Ada restarts, reaches bob, and campaigns for term 3.',
      expected: 'Ada must win, and copy its log to bob.',
      run: `${adaAsks('bob')}; until version bob y 1`,
    },
    returns('cy'),
  ),
];

export const COMMIT: readonly Check[] = [
  {
    title: 'Figure 8 of the paper, with three nodes',
    // In a batch, the first entry of term 3 would arrive together with the old entry.
    settings: `${cluster(3)}; batches off; draw no-ops`,
    steps: [
      ADA_LEADS,
      adaIsCutOff(1),
      CY_IS_CUT_OFF,
      {
        description:
          "Ada restarts, reaches bob, and wins term 3. Bob gets ada's entry of term 1, but none of term 3.",
        expected: 'A majority must now have the entry of term 1.',
        run: `${adaAsks('bob')}; until uncommitted bob; cut ada -> bob; wait 200ms`,
      },
      {
        description:
          'Ada is killed. Cy restarts, reaches bob, and campaigns, with its entry of term 2 at the same index.',
        expected: 'The new leader must have every entry that was committed.',
        run: `kill ada; heal cy -> bob; ${restart('cy')}; ${campaign('cy')}; ${elect('cy')}; until converged`,
      },
    ],
  },
];

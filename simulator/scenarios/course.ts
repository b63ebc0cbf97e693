/** The order of the lessons. Each name is a `.scenario` file in this directory. */

/** The course for beginners. A lesson uses only the words and symbols that it or an earlier one explains. */
export const COURSE: readonly string[] = [
  'one-node',
  'replication',
  'election',
  'one-write',
  'new-leader',
  'split-vote',
  'leader-cut-off',
  'three-without-synchronisation',
  'happy-path',
  'follower-off',
  'leader-off',
  'dashboard',
];

/** The other lessons, by topic. They assume the course. */
export const DEEPER_LESSONS = [
  {
    title: 'Replication',
    names: ['write-through-a-follower', 'four-nodes', 'quorum-never-reached'],
  },
  {
    title: 'Elections',
    names: ['three-servers', 'silent-leader', 'stale-candidate-refused'],
  },
  {
    title: 'Terms',
    names: ['old-leader-reconnected', 'old-leader-more-entries'],
  },
  { title: 'Hard cases', names: ['diverging-logs', 'log-too-long'] },
  {
    title: 'Common mistakes, and why they are wrong',
    names: [
      'answered-and-lost',
      'half-is-enough',
      'two-votes',
      'forgotten-vote',
      'wiped-disk',
      'old-leader-obeyed',
      'longest-log-wins',
      'compared-by-index',
      'conflicts-kept',
      'figure-8',
      'reads-from-any-follower',
      'read-without-asking',
      'done-twice',
      'done-twice-by-the-client',
    ],
  },
] as const;

export const LESSON_ORDER = [...COURSE, ...DEEPER_LESSONS.flatMap(({ names }) => [...names])];

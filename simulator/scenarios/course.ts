/**
 * The lessons in the order of a course, as the dashboard lists them. Each name is a `.scenario`
 * file in this directory. A lesson uses only what the earlier ones have shown.
 */
export const COURSE = [
  { title: 'One node', names: ['one-node'] },
  {
    title: 'Replication',
    names: [
      'replication',
      'happy-path',
      'write-through-a-follower',
      'follower-off',
      'four-nodes',
      'quorum-never-reached',
    ],
  },
  {
    title: 'Elections',
    names: [
      'leader-off',
      'three-servers',
      'split-vote',
      'silent-leader',
      'stale-candidate-refused',
    ],
  },
  {
    title: 'Terms',
    names: ['leader-cut-off', 'old-leader-reconnected', 'old-leader-more-entries'],
  },
  { title: 'Hard cases', names: ['diverging-logs', 'log-too-long'] },
  {
    title: 'Common mistakes, and why they are wrong',
    names: [
      'answered-and-lost',
      'three-without-synchronisation',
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

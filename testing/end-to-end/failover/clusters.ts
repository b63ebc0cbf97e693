/** The clusters that the topics of this folder share. */

export const TWO_PROXIES = { timers: 'shipped', proxies: 2 } as const;

/** A busy host causes no election here, and an election takes longer than the proxy keeps a write in its queue. */
export const SLOW_ELECTIONS = {
  electionTimeout: '1000-1500ms',
  environment: { QUEUE_TIMEOUT: '300ms' },
};

export { LeaderDuties, loginTimesOf } from './duties.js';
export { leaseDeadlines } from './lease-deadlines.js';
export { RecentRevisions } from '../../node/core/recent-revisions.js';
export type { LeaderView, LeaderConfig } from './duties.js';
export type { LogGrowth } from './snapshot-schedule.js';

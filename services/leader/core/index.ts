export { LeaderDuties, loginTimesOf } from './duties.js';
export {
  answerLeaseQuery,
  type LeaseAnswer,
  type LeaseKeeping,
  type LeaseQuery,
} from './lease-queries.js';
export type { LeaderView, LeaderConfig } from './duties.js';
export type { LogGrowth } from './snapshot-schedule.js';

/** All areas, in the order of the alphabet. */
import type { Area } from '../behaviour.js';
import { ALARMS } from './alarms.js';
import { AUTH } from './auth.js';
import { CALLS } from './calls.js';
import { ENCODING } from './encoding.js';
import { GATEWAY } from './gateway.js';
import { LOCKS } from './locks.js';
import { MAINTENANCE } from './maintenance.js';
import { MEMBERS } from './members.js';
import { PROTECTION } from './protection.js';
import { QUOTA } from './quota.js';
import { RAISED_LIMITS } from './raised-limits.js';
import { SIZES } from './sizes.js';
import { SNAPSHOTS } from './snapshots.js';
import { WATCH_SETTINGS, WATCHES } from './watches.js';

export const AREAS: readonly Area[] = [
  ALARMS,
  AUTH,
  CALLS,
  ENCODING,
  GATEWAY,
  LOCKS,
  MAINTENANCE,
  MEMBERS,
  PROTECTION,
  QUOTA,
  RAISED_LIMITS,
  SIZES,
  SNAPSHOTS,
  WATCH_SETTINGS,
  WATCHES,
];

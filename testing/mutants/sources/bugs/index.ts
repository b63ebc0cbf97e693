import type { SourceBug } from '../bug.js';
import { AVAILABILITY } from './availability.js';
import { ETCD_API } from './etcd-api.js';
import { HEALTH } from './health.js';
import { MEMORY } from './memory.js';
import { OVER_ETCD } from './over-etcd.js';
import { WRITES } from './writes.js';

export const SOURCE_BUGS: readonly SourceBug[] = [
  ...AVAILABILITY,
  ...MEMORY,
  ...WRITES,
  ...HEALTH,
  ...OVER_ETCD,
  ...ETCD_API,
];

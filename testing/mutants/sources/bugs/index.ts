import type { SourceBug } from '../bug.js';
import { AVAILABILITY } from './availability.js';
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
];

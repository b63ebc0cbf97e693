import type { SourceBug } from '../bug.js';
import { ARCHIVE } from './archive.js';
import { AVAILABILITY } from './availability.js';
import { ETCD_API } from './etcd-api.js';
import { OVER_ETCD } from './over-etcd.js';

export const SOURCE_BUGS: readonly SourceBug[] = [
  ...AVAILABILITY,
  ...OVER_ETCD,
  ...ETCD_API,
  ...ARCHIVE,
];

/** All checks of the dashboard, on a real cluster and in the playground. */
import type { Check } from './check.js';
import { CONSISTENCY_CHECKS } from './consistency-checks.js';
import { DATA_CHECKS } from './data-checks.js';
import { ETCD_CHECKS } from './etcd-checks.js';
import { LAYOUT_CHECKS } from './layout-checks.js';
import { LECTURE_CHECKS } from './lecture-checks.js';
import { LESSON_CHECKS } from './lesson-checks.js';
import { LIVE_CHECKS } from './live-checks.js';
import { PICTURE_CHECKS } from './picture-checks.js';
import { PLAYGROUND_CHECKS } from './playground-checks.js';

export const CHECKS: readonly Check[] = [
  ...LIVE_CHECKS,
  ...PICTURE_CHECKS,
  ...CONSISTENCY_CHECKS,
  ...DATA_CHECKS,
  ...ETCD_CHECKS,
  ...PLAYGROUND_CHECKS,
  ...LESSON_CHECKS,
  ...LECTURE_CHECKS,
  ...LAYOUT_CHECKS,
];

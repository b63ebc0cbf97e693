/** All checks of the dashboard, on a real cluster and in the playground. */
import assert from 'node:assert/strict';
import { ended, type Check } from './check.js';
import { ETCD_CHECKS } from './etcd-checks.js';
import { LECTURE_CHECKS } from './lecture-checks.js';
import { LESSON_CHECKS } from './lesson-checks.js';
import { LIVE_CHECKS } from './live-checks.js';
import { PLAYGROUND_CHECKS } from './playground-checks.js';
import { WatchedPage } from './watched-page.js';

const isAccessible: Check = {
  name: 'every view, light and dark: axe finds no violation',
  async run({ browser, origin, token }) {
    for (const colorScheme of ['light', 'dark'] as const) {
      const options = { colorScheme, reducedMotion: 'reduce' } as const;
      const watched = await WatchedPage.open(browser, `${origin}/#token=${token}`, options);
      await watched.leader();
      await watched.page.keyboard.press('1');
      for (const view of ['Cluster', 'Data', 'Metrics', 'Lessons']) {
        await watched.press(view);
        await watched.page.waitForTimeout(400);
        assert.deepEqual(await watched.violations(), [], `${view}, ${colorScheme}`);
      }
      await ended(watched);
    }
    return undefined;
  },
};

export const CHECKS: readonly Check[] = [
  ...LIVE_CHECKS,
  ...ETCD_CHECKS,
  ...PLAYGROUND_CHECKS,
  ...LESSON_CHECKS,
  ...LECTURE_CHECKS,
  isAccessible,
];

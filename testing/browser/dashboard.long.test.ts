/** The dashboard in Chromium. All its tests are in one file of Jest, so that they share the browser and a cluster. */
import { needs } from '../jest/needs.js';
import { CHROMIUM } from './browser.js';
import { testConsistency } from './consistency-tests.js';
import { testCourse, testCourseBesideCluster } from './course-tests.js';
import { testDataBrowser } from './data-tests.js';
import { testEtcd } from './etcd-tests.js';
import { testFirstView } from './first-view-tests.js';
import { testLayout } from './layout-tests.js';
import { testLecture, testOwnLessons } from './lecture-tests.js';
import { testLessons } from './lesson-tests.js';
import { testControls, testCopies, testLostProxy } from './live-tests.js';
import { testNginx } from './nginx-tests.js';
import { testPicture } from './picture-tests.js';
import { testPlayground } from './playground-tests.js';
import { testTabs } from './tab-tests.js';
import { testToken } from './token-tests.js';

needs('chromium-headless-shell, or CHROMIUM_PATH', CHROMIUM !== undefined)('the dashboard', () => {
  describe('first view', testFirstView);
  describe('controls', testControls);
  describe('without its proxy', testLostProxy);
  describe('token', testToken);
  describe('copies', testCopies);
  describe('lecture', testLecture);
  describe('picture', testPicture);
  describe('consistency', testConsistency);
  describe('playground', testPlayground);
  describe('the course', testCourse);
  describe('the course beside a real cluster', testCourseBesideCluster);
  describe('lessons', testLessons);
  describe('own lessons', testOwnLessons);
  describe('data', testDataBrowser);
  describe('tabs', testTabs);
  describe('layout', testLayout);
  testEtcd();
  testNginx();
});

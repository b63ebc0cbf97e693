/** The programs report the version of package.json. */
import { PROGRAM } from '#core/identity/versions.js';
import { packageJson } from './tree.js';

test('the release in greetings is that of package.json', () => {
  expect(PROGRAM.release).toBe(packageJson().version);
});

// `npm run proof -- aws-check` at the root: all quick checks of this package, from a clean checkout. Installs what is missing,
// checks types, lint and formatting, and runs the tests. Needs no network once it is installed. With names, it runs
// only these tests: npm run proof -- aws-check templates volume
import { join } from 'node:path';
import process from 'node:process';
import { installIfLockChanged, PACKAGE, ROOT, run } from './install.js';

run('the project is set up', ROOT, process.execPath, 'scripts/setup.js');
installIfLockChanged();
const names = process.argv.slice(2);
if (names.length > 0) {
  const files = names.map((name) => `test/${name}.test.ts`);
  run('tests', PACKAGE, 'npm', 'exec', '--', 'tsx', '--test', '--test-reporter=spec', ...files);
} else {
  const eslint = join(ROOT, 'node_modules/eslint/bin/eslint.js');
  run('lint', PACKAGE, process.execPath, eslint, '--max-warnings', '0', '.');
  run('types and tests', PACKAGE, 'npm', 'test', '--silent');
}

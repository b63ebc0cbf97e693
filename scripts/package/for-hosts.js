// `for-hosts.js FOLDER` makes the file of `npm pack` there, but without the library's types. Hosts do not need them, and they need the
// packages for development. `npm run aws` uses it.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import process from 'node:process';

const folder = process.argv[2];
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const run = (program, words, variables) =>
  execFileSync(program, words, { stdio: 'inherit', env: { ...process.env, ...variables } });

run(process.execPath, ['scripts/package/prepack.js', '--no-types']);
run('npm', ['pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', folder]);
run(process.execPath, ['scripts/package/postpack.js'], {
  npm_command: 'pack',
  npm_package_version: version,
  npm_config_pack_destination: folder,
});

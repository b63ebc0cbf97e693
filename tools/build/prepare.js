// npm runs this as `prepare`: in a clone that a project links to, in a clone that it is about to copy,
// and after `npm ci` in a clone.
import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import process from 'node:process';

const { npm_command, npm_config_local_prefix = '.', npm_package_resolved = '' } = process.env;

// For a link, npm gives a `file:` URL here.
if (isAbsolute(npm_package_resolved)) {
  console.error(
    'Relevo cannot be installed from a git URL, or with --install-links. In a clone, run: npm run package\n' +
      `Then, in your project: npm install CLONE/relevo-${process.env.npm_package_version}.tgz`,
  );
  process.exit(1);
}

const isForOtherProject = realpathSync(npm_config_local_prefix) !== realpathSync('.');
if (isForOtherProject || npm_command === 'link' || process.env.npm_config_global === 'true') {
  const words = ['tools/build/setup.js', '--types'];
  process.exit(spawnSync(process.execPath, words, { stdio: 'inherit' }).status === 0 ? 0 : 1);
}

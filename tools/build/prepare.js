// npm runs this as `prepare`: in a clone that a project links to, in a clone that it is about to copy,
// and after `npm ci` in a clone.
import { spawnSync } from 'node:child_process';
import { realpathSync, rmSync } from 'node:fs';
import { basename, isAbsolute } from 'node:path';
import process from 'node:process';

const { npm_command, npm_config_local_prefix = '.', npm_package_resolved = '' } = process.env;

// For a link, npm gives a `file:` URL here.
const isCopied = isAbsolute(npm_package_resolved);
const isForOtherProject = realpathSync(npm_config_local_prefix) !== realpathSync('.');

if (isCopied) await replaceBuildByPackage();
else if (isForOtherProject || npm_command === 'link' || process.env.npm_config_global === 'true')
  setUp('--types');

/** For a git URL, npm installs dist/ of a temporary clone. So dist/ gets the files of `npm run package`. */
async function replaceBuildByPackage() {
  // In a user's own clone, a cluster may be running from dist/.
  if (!basename(npm_package_resolved).startsWith('git-clone')) {
    console.error(
      'Relevo cannot be installed with --install-links. Use its git URL, or run in the clone: npm run package\n' +
        `Then, in your project: npm install CLONE/relevo-${process.env.npm_package_version}.tgz`,
    );
    process.exit(1);
  }
  setUp();
  const { packageContents, writeContents } = await import('../package/contents.js');
  const files = await packageContents({ types: true });
  rmSync('dist', { recursive: true });
  writeContents(files, 'dist');
}

function setUp(...flags) {
  const words = ['tools/build/setup.js', ...flags];
  if (spawnSync(process.execPath, words, { stdio: 'inherit' }).status !== 0) process.exit(1);
}

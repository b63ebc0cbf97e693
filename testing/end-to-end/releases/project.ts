/** The project of a user who has installed the package. */
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa, execaSync } from 'execa';
import { makeOnce, npm, PACKAGE_NAME, packageFile } from './package.js';

/** The time limit of a hook that may pack and install. */
export const INSTALL_MS_MAX = 600_000;

const ARCHIVE_NAME = 'project.tar';

const projects: string[] = [];

afterAll(() => {
  for (const project of projects) rmSync(project, { recursive: true, force: true });
});

/**
 * Returns the folder of a new project, which is removed after the tests of the file. The package is installed only
 * once, and each caller gets a copy that it may change. The copy is outside the repository, so it cannot find the
 * repository's packages.
 */
export async function installedProject(): Promise<string> {
  const file = await packageFile();
  const archive = join(dirname(file), ARCHIVE_NAME);
  const project = mkdtempSync(join(tmpdir(), 'relevo-project-'));
  projects.push(project);
  await makeOnce(archive, (folder) => {
    writeFileSync(join(project, 'package.json'), '{ "name": "mine", "private": true }');
    // npm records the path of the file, which must also be right in a copy.
    copyFileSync(file, join(project, PACKAGE_NAME));
    npm(project, 'install', '--prefer-offline', '--ignore-scripts', `./${PACKAGE_NAME}`);
    execaSync('tar', ['-cf', join(folder, ARCHIVE_NAME), '-C', project, '.']);
  });
  await execa`tar -xf ${archive} -C ${project}`;
  return project;
}

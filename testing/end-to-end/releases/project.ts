/** The project of a user, which the topics of this folder share. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { npm, packageFile } from './package.js';

/** The time limit of a hook that may pack and install. */
export const INSTALL_MS_MAX = 600_000;

let project: string | null = null;

afterAll(() => {
  if (project !== null) rmSync(project, { recursive: true, force: true });
});

/** Returns the folder of a project that has installed the package. */
export function sharedProject(): string {
  if (project === null) {
    project = mkdtempSync(join(tmpdir(), 'relevo-project-'));
    writeFileSync(join(project, 'package.json'), '{ "name": "mine", "private": true }');
    npm(project, 'install', '--prefer-offline', '--ignore-scripts', packageFile());
  }
  return project;
}

/**
 * A barrier that lets the nodes of a lesson start at the same time. On a busy machine one process may start a second
 * late, which could decide the first election. With START_LINE=COUNT:DIRECTORY, each node creates a file there, and
 * waits until the directory has COUNT files. The files stay, so a node that restarts does not wait.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { setTimeout as pause } from 'node:timers/promises';

const POLL_MS = 10;
/** The maximum wait. A node that does not arrive in this time has failed, and its log says why. */
const WAIT_MS_MAX = 30_000;

/** `setting` is the value of START_LINE. Without this setting, the node does not wait. */
export async function waitAtStartLine(setting: string | undefined): Promise<void> {
  const [, count = '', directory = ''] = /^(\d+):(.+)$/.exec(setting ?? '') ?? [];
  if (directory === '') return;
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, randomUUID()), '');
  const deadline = performance.now() + WAIT_MS_MAX;
  while ((await readdir(directory)).length < Number(count) && performance.now() < deadline) {
    await pause(POLL_MS);
  }
}

// Commands that start in several terminals at once must not install or build at the same time.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Runs `work` while no other process with this `folder` does. Each process writes a file with its id as the name,
 * and then looks for the files of others. Of two that do so, at least one sees the other, and tries again later.
 * A file of a dead process does not count.
 */
export async function alone(work, folder = 'node_modules/.relevo-setup') {
  const own = join(folder, String(process.pid));
  mkdirSync(folder, { recursive: true });
  for (let attempt = 0; ; attempt++) {
    writeFileSync(own, '');
    const other = readdirSync(folder).find(
      (id) => Number(id) !== process.pid && isRunning(folder, id),
    );
    if (other === undefined) break;
    rmSync(own);
    if (attempt === 3) {
      console.error(
        `relevo: waiting for process ${other}, which installs or builds (${resolve(folder, other)}) ...`,
      );
    }
    await sleep(100 + Math.random() * 200);
  }
  try {
    await work();
  } finally {
    rmSync(own, { force: true });
  }
}

/** Removes the file of a dead process, because its id may be used again. */
function isRunning(folder, id) {
  try {
    return process.kill(Number(id), 0);
  } catch {
    rmSync(join(folder, id), { force: true });
    return false;
  }
}

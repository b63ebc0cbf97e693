// A cluster in a temporary folder, in whose processes V8 counts the calls of each function.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';

export const DIST = new URL('../../dist/', import.meta.url).href;
const POLL_MS = 5;

/** Calls `use` with the cluster and its processes, as `{ name, pid }`. The names are proxy, leader and follower. */
export async function withCountedCluster(settings, use) {
  const { startRelevo } = await import(`${DIST}tools/bench/subject.js`);
  const folder = mkdtempSync(join(tmpdir(), 'relevo-counted-'));
  process.env.NODE_OPTIONS = `--import ${new URL('reporter.js', import.meta.url).href}`;
  process.env.REPORTS = folder;
  let subject;
  try {
    subject = await startRelevo(folder, { ...settings, REPORTS: folder });
    return await use(subject.cluster, subject.processes);
  } finally {
    await subject?.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns V8's counts in each process since the last report. */
export function takeReports(processes) {
  return Promise.all(
    processes.map(async ({ pid }) => {
      const path = join(process.env.REPORTS, `${pid}.json`);
      process.kill(pid, 'SIGUSR2');
      while (!existsSync(path)) {
        await pause(POLL_MS);
        // Throws if the process has ended.
        process.kill(pid, 0);
      }
      const report = JSON.parse(readFileSync(path, 'utf8'));
      rmSync(path);
      return report;
    }),
  );
}

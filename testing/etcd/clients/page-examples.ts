/** Runs the examples below "A put and a get" in docs/etcd.md as printed. Only the port differs. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type { Cluster } from '#tools/cluster/index.js';
import { REPOSITORY } from '../../fault-injection/repository.js';

/** The time for downloads, the build and the run. */
const TIMEOUT_MS = 600_000;

/**
 * Saves the program below this heading in an empty folder, and runs the commands there. Returns what they print.
 * Rejects if a command fails.
 */
export async function runPageExample(heading: string, cluster: Cluster): Promise<string> {
  const page = readFileSync(join(REPOSITORY, 'docs', 'etcd.md'), 'utf8');
  const section = page.split(`\n### ${heading}\n`)[1]?.split('\n##')[0] ?? '';
  const text = section.replaceAll('2379', String(cluster.proxies[0]?.port));
  const [, file, program = ''] = /Save this as `(.+?)`.*?```\w+\n(.*?)```/s.exec(text) ?? [];
  const commands = /```sh\n(.*?)```/s.exec(text)?.[1];
  if (commands === undefined) throw new Error(`docs/etcd.md has no commands below "${heading}"`);

  const cwd = mkdtempSync(join(tmpdir(), 'relevo-example-'));
  try {
    if (file !== undefined) writeFileSync(join(cwd, file), program);
    const { stdout } = await execa('sh', ['-ec', commands], { cwd, timeout: TIMEOUT_MS });
    return stdout;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

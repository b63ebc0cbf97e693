/** `npm run bench -- work`: what each process does for one operation of Relevo's own client. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { CallerProcess } from './caller-process.js';
import { TITLES, type Kind } from './operations.js';
import { startRelevo } from './subject.js';
import { formatNumber } from './table.js';

interface WorkOptions {
  readonly root: string;
  readonly kinds: readonly Kind[];
  readonly callers: readonly number[];
  readonly seconds: number;
  readonly warmUp: number;
}

type Counts = Readonly<Record<string, number>>;

/** Returns a table in Markdown. */
export async function measureWork(options: WorkOptions): Promise<string> {
  const reports = mkdtempSync(join(tmpdir(), 'relevo-work-'));
  const probe = new URL('./work-probe.js', import.meta.url).href;
  const environment = { NODE_OPTIONS: `--import ${probe}`, WORK_REPORTS: reports };
  Object.assign(process.env, environment);
  const subject = await startRelevo(options.root, environment);
  const client = new CallerProcess('relevo', subject.endpoints);
  const processes = [{ name: 'client', pid: client.pid }, ...subject.processes];
  const sample = (): Promise<Counts[]> =>
    Promise.all(processes.map(({ pid }) => countsOf(pid, reports)));
  try {
    await client.fill();
    const columns = Object.keys(await countsOf(client.pid, reports));
    const head = ['case', 'process', ...columns];
    const rows = [head, head.map(() => '---')];
    for (const kind of options.kinds) {
      for (const callers of options.callers) {
        const run = (seconds: number) =>
          client.loop(kind, { callers, warmUpMs: 0, measureMs: 1_000 * seconds });
        await run(options.warmUp);
        const before = await sample();
        const { operations, p50 } = await run(options.seconds);
        const after = await sample();
        const title = `${TITLES[kind]}, ${callers} at a time, ${formatNumber(p50)} ms`;
        processes.forEach(({ name }, at) => {
          const each = (what: string): string =>
            formatNumber(((after[at]?.[what] ?? NaN) - (before[at]?.[what] ?? NaN)) / operations);
          rows.push([at === 0 ? title : '', name, ...columns.map(each)]);
        });
      }
    }
    return rows.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
  } finally {
    await client.close();
    await subject.stop();
    rmSync(reports, { recursive: true });
  }
}

/** Throws if the process has ended. */
async function countsOf(pid: number, reports: string): Promise<Counts> {
  const file = join(reports, String(pid));
  rmSync(file, { force: true });
  process.kill(pid, 'SIGUSR2');
  while (!existsSync(file)) {
    process.kill(pid, 0);
    await pause(5);
  }
  return JSON.parse(readFileSync(file, 'utf8')) as Counts;
}

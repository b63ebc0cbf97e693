import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { poll } from '#runtime/timers/poll.js';
import { hasProgram, needs } from '#testing/jest/needs.js';
import { ProcessTree, sendSignal } from '../lock/process-tree.js';
import { ReloadRun } from './reload-run.js';

const { signal } = new AbortController();

test('a missing program is a failure', async () => {
  expect(await new ReloadRun(['relevo-missing'], signal).ended).toContain('did not start');
});

needs('Linux', process.platform === 'linux' && hasProgram('setsid'))('a run', () => {
  /** `sh -c "$stay" NAME` writes its pid into the file NAME, and stays. */
  const PRELUDE = `cd "$0"; stay='echo $$ >$0.new; mv $0.new $0; exec sleep 60 >/dev/null 2>&1'`;
  let folder: string;
  let pids: Map<string, number>;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'relevo-reload-'));
    pids = new Map();
  });
  afterEach(() => {
    sendSignal([...pids.values()], 'SIGKILL');
    rmSync(folder, { recursive: true });
  });

  async function start(script: string, names: readonly string[]): Promise<ReloadRun> {
    const run = new ReloadRun(['sh', '-c', `${PRELUDE}; ${script}`, folder], signal);
    for (const name of names) {
      await poll(Infinity, () => existsSync(join(folder, name)) || null);
      pids.set(name, Number(readFileSync(join(folder, name), 'utf8')));
    }
    return run;
  }

  function living(tree: ProcessTree): string[] {
    const isLiving = (pid: number): boolean => {
      tree.onStarted(pid);
      return tree.scan().some((row) => row.pid === pid);
    };
    return [...pids].filter(([, pid]) => isLiving(pid)).map(([name]) => name);
  }

  test.each([0, 1])('that exits with %i leaves its daemon', async (code) => {
    const tree = new ProcessTree();
    const run = await start(`sh -c "$stay" daemon & exit ${code}`, ['daemon']);
    expect(await run.ended).toBe(code === 0 ? null : 'has ended with 1');
    expect(living(tree)).toEqual(['daemon']);
  });

  test('that hangs is ended with its children, but not with its daemons', async () => {
    const tree = new ProcessTree();
    const script = `
      (sh -c "$stay" forked &)
      setsid sh -c "$stay" session &
      nohup sh -c "$stay" nohup >/dev/null 2>&1 &
      sh -c "trap '' TERM; $stay" deaf &
      sh -c "$stay" child; true`;
    const daemons = ['forked', 'session', 'nohup'];
    const run = await start(script, [...daemons, 'deaf', 'child']);
    let hasEnded = false;
    void run.ended.then(() => (hasEnded = true));

    run.end('SIGTERM');
    await poll(Infinity, () => !living(tree).includes('child') || null);
    expect([hasEnded, living(tree)]).toEqual([false, [...daemons, 'deaf']]);
    run.end('SIGKILL');
    await run.ended;
    await poll(Infinity, () => !living(tree).includes('deaf') || null);
    expect(living(tree)).toEqual(daemons);
  });
});

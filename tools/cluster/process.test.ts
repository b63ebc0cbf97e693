import { ChildProcess, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import { tailOfLog } from './log-reader.js';
import { ClusterProcess } from './process.js';
import { until } from './until.js';

const POSIX = process.platform !== 'win32';

let folder: string;
let child: ClusterProcess;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-process-'));
});

afterEach(async () => {
  if (child.state !== 'stopped') await child.kill();
  rmSync(folder, { recursive: true, force: true });
});

const logFile = (): string => join(folder, 'logs', 'ada.log');

/** A process that prints `ready`, and runs `source`. */
async function run(source: string): Promise<void> {
  const program = join(folder, 'program.mjs');
  writeFileSync(program, `${source}\nconsole.log('ready', process.env.NODE_ID);`);
  child = new ClusterProcess({
    name: 'ada',
    kind: 'node',
    program,
    environment: { NODE_ID: '6787' },
    workingDirectory: folder,
    logFile: logFile(),
  });
  await child.start();
  await logShows('ready 6787');
}

async function logShows(text: string): Promise<void> {
  await until(`the log has ${text}`, () => readFileSync(logFile(), 'utf8').includes(text));
}

/** Jest's time limit ends the wait if the condition never holds. */
/** The state `T` means stopped. */
function stateOf(pid: number | null): string {
  if (process.platform !== 'linux') {
    return execFileSync('ps', ['-o', 'state=', '-p', String(pid)], { encoding: 'utf8' }).charAt(0);
  }
  return /State:\s+(\w)/.exec(readFileSync(`/proc/${String(pid)}/status`, 'utf8'))?.[1] ?? '';
}

const WAIT = 'setInterval(() => {}, 1e6);';
const ENDS_WITH_PIPE = `process.stdin.on('end', () => process.exit(0)).resume();`;

describe('a process of the cluster', () => {
  test('gets its settings, writes to its log, and reports the signal that ended it', async () => {
    await run(WAIT);
    expect(child.state).toBe('running');
    expect(child.pid).toBeGreaterThan(0);

    const exit = await child.kill();

    expect(exit).toMatchObject({ code: null, signal: 'SIGKILL' });
    expect([child.state, child.pid, child.died]).toEqual(['stopped', null, false]);
  });

  test('that is stopped cleanly chooses its exit status', async () => {
    await run(`${WAIT} process.on('SIGTERM', () => process.exit(0)); ${ENDS_WITH_PIPE}`);
    expect(await child.stop()).toMatchObject({ code: 0, signal: null });
  });

  test('that ignores SIGTERM is killed after the timeout of stop', async () => {
    await run(`${WAIT} process.on('SIGTERM', () => console.log('no'));`);
    expect(await child.stop(50)).toMatchObject({ code: null, signal: 'SIGKILL' });
  });

  test('that ends by itself is known to have died, and its log says why', async () => {
    await run(
      `${WAIT} import { existsSync } from 'node:fs';
       setInterval(() => { if (existsSync('go')) { console.log('why'); process.exit(3); } }, 5);`,
    );
    let exitCallbacks = 0;
    child.onExit(() => {
      exitCallbacks += 1;
    });
    writeFileSync(join(folder, 'go'), '');

    await until('it has ended', () => child.state === 'stopped');

    expect(child.died).toBe(true);
    expect(child.exit).toMatchObject({ code: 3 });
    expect(exitCallbacks).toBe(1);
    expect(tailOfLog(logFile(), 1)).toBe('why');
  });

  test('refuses a start while it runs and a kill after its end, and can start again', async () => {
    await run(WAIT);
    await expect(child.start()).rejects.toThrow('is already running');
    await child.kill();
    await expect(async () => child.kill()).rejects.toThrow('start it first');
    await child.start();
    expect(child.state).toBe('running');
  });

  test('reports how it ended, even if a listener starts it again at once', async () => {
    await run(WAIT);
    const unsubscribe = child.onExit(() => {
      unsubscribe();
      void child.start();
    });

    expect(await child.kill()).toMatchObject({ signal: 'SIGKILL' });
    expect(child.state).toBe('running');
  });

  test('still counts as running after a signal could not be sent', async () => {
    await run('setTimeout(() => {}, 60_000);');
    const kill = jest.spyOn(ChildProcess.prototype, 'kill');
    kill.mockImplementationOnce(function (this: ChildProcess) {
      this.emit('error', new Error('kill EPERM'));
      return false;
    });

    child.killNow();
    kill.mockRestore();

    expect(child.state).toBe('running');
  });

  test('whose program does not exist fails to start, and stays stopped', async () => {
    await run(WAIT);
    await child.kill();
    child.settings = { ...child.settings, program: join(folder, 'missing'), nativeArguments: [] };

    await expect(child.start()).rejects.toThrow('ENOENT');

    expect([child.state, child.exit, child.died]).toEqual(['stopped', null, false]);
  });

  test('does not run while it is paused, and can be resumed or ended', async () => {
    await run(`${WAIT} process.on('SIGTERM', () => process.exit(0));`);
    if (!POSIX) {
      expect(() => {
        child.pause();
      }).toThrow('cannot pause a process');
      return;
    }
    child.pause();
    await until('it is frozen', () => stateOf(child.pid) === 'T');
    expect(child.state).toBe('paused');

    child.resume();
    await until('it runs again', () => stateOf(child.pid) !== 'T');
    expect(child.state).toBe('running');

    child.pause();
    expect(await child.stop()).toMatchObject({ code: 0 });
  });
});

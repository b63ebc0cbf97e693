/**
 * One child process of the cluster. It has its own process group, so that Ctrl+C in a terminal reaches only the parent,
 * which then stops its children in order. The child's standard input is a pipe to which nothing is written. When the
 * pipe closes, the parent is gone, and the child stops by itself (RELEVO_PARENT_PIPE=1 enables this).
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { DIRECTORY_MODE, FILE_MODE } from '#runtime/config/index.js';
import { ClusterError } from './error.js';
import { YOUNG_GENERATION_FLAG } from '#runtime/lifecycle/young-generation.js';
import { rotateIfFull } from './log-reader.js';

const PARENT_PIPE = 'RELEVO_PARENT_PIPE';

/** Time limit for a clean stop. Nodes and proxies normally need less. */
const STOP_TIMEOUT_MS = 5_000;

const LOG_CHECK_INTERVAL_MS = 10_000;

/** Where a process runs, if it has its own network, clock or disk. */
export interface Placement {
  /** The IP address on which the process listens. */
  readonly address: string;
  /** See `ProcessSettings.launcher`. */
  readonly launcher: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** With null, the node uses its default directory. */
  readonly dataDirectory: string | null;
}

export interface ProcessSettings {
  readonly name: string;
  readonly kind: 'node' | 'proxy' | 'client';
  /** A command that runs the program and replaces itself with the program, such as `nsenter`. */
  readonly launcher?: readonly string[];
  /** The JavaScript file to run. */
  readonly program: string;
  /** If given, `program` is an executable that needs no Node, and gets these arguments. */
  readonly nativeArguments?: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** The file to which standard output and standard error are appended. */
  readonly logFile: string;
}

export type ProcessState = 'stopped' | 'running' | 'paused';

export interface ProcessExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** On the clock of `performance.now()`. */
  readonly atMs: number;
}

/** A process from its start to its end. */
interface Run {
  readonly child: ChildProcess;
  readonly pid: number;
  /** Resolves after the exit listeners have run. */
  readonly ended: Promise<ProcessExit>;
}

type Status =
  /** `exit` is null before the first start, and after a start that failed. */
  | { readonly state: 'stopped'; readonly exit: ProcessExit | null }
  | { readonly state: 'running'; readonly run: Run }
  | { readonly state: 'paused'; readonly run: Run; readonly watchdog: ChildProcess };

export class ClusterProcess {
  /** The settings for the next start. */
  settings: ProcessSettings;
  #status: Status = { state: 'stopped', exit: null };
  /** Whether the parent requested or announced the end. It may announce an end that has already happened. */
  #isExitExpected = false;
  readonly #exitListeners = new Set<() => void>();

  constructor(settings: ProcessSettings) {
    this.settings = settings;
  }

  get name(): string {
    return this.settings.name;
  }

  get pid(): number | null {
    return this.#status.state === 'stopped' ? null : this.#status.run.pid;
  }

  get state(): ProcessState {
    return this.#status.state;
  }

  /** How the process ended last; null while it runs, and before the first start. */
  get exit(): ProcessExit | null {
    return this.#status.state === 'stopped' ? this.#status.exit : null;
  }

  /** Whether the process ended unexpectedly. */
  get died(): boolean {
    return this.exit !== null && !this.#isExitExpected;
  }

  /** Resolves when the process exists, which is before it accepts requests. */
  async start(): Promise<void> {
    if (this.state !== 'stopped') {
      throw new ClusterError(
        'already-running',
        `${this.name} is already running (pid ${String(this.pid)}).`,
      );
    }

    const { logFile } = this.settings;
    rotateIfFull(logFile);
    const child = this.#spawn();
    const rotation = setInterval(() => rotateIfFull(logFile), LOG_CHECK_INTERVAL_MS).unref();
    child.once('close', () => clearInterval(rotation));

    const ended = new Promise<ProcessExit>((resolve) => {
      child.once('exit', (code, signal) => resolve(this.#handleExit(code, signal)));
    });
    // A program that could not be started has no pid. Node then emits `error` instead of `spawn` and `exit`.
    const { pid } = child;
    if (pid === undefined) this.#status = { state: 'stopped', exit: null };
    else this.#status = { state: 'running', run: { child, pid, ended } };
    this.#isExitExpected = false;

    await new Promise<void>((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', reject);
    });
  }

  /** Announces that the process will end by itself, so that its exit does not count as a failure. */
  expectEnd(): void {
    this.#isExitExpected = true;
  }

  /** Sends SIGKILL. Resolves when the process has ended. */
  kill(): Promise<ProcessExit> {
    const { child, ended } = this.#requireRun();
    this.#isExitExpected = true;
    child.kill('SIGKILL');
    return ended;
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. */
  async stop(graceMs = STOP_TIMEOUT_MS): Promise<ProcessExit> {
    const { child, ended } = this.#requireRun();
    this.#isExitExpected = true;

    // Windows has no SIGTERM. There, closing the pipe requests a clean stop.
    if (process.platform === 'win32') child.stdin?.end();
    else child.kill('SIGTERM');
    if (this.state === 'paused') this.resume();

    const timer = setTimeout(() => child.kill('SIGKILL'), graceMs);
    try {
      return await ended;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Sends SIGSTOP: the process stops running, but its connections stay open. */
  pause(): void {
    const run = this.#requireRun();
    if (process.platform === 'win32') {
      throw new ClusterError('unsupported', 'Windows cannot pause a process; use kill.');
    }
    if (this.#status.state === 'paused') return;

    this.#status = { state: 'paused', run, watchdog: startResumeWatchdog(run.pid) };
    run.child.kill('SIGSTOP');
  }

  resume(): void {
    const run = this.#requireRun();
    if (this.#status.state !== 'paused') return;

    run.child.kill('SIGCONT');
    this.#status.watchdog.kill('SIGKILL');
    this.#status = { state: 'running', run };
  }

  /** Calls `listener` after each end. Returns a function that unsubscribes the listener. */
  onExit(listener: () => void): () => void {
    this.#exitListeners.add(listener);
    return () => this.#exitListeners.delete(listener);
  }

  /** Kills without waiting. Use it while this process exits, when promises no longer run. */
  killNow(): void {
    this.#isExitExpected = true;
    if (this.#status.state !== 'stopped') this.#status.run.child.kill('SIGKILL');
  }

  #spawn(): ChildProcess {
    const { program, launcher = [], environment, workingDirectory, logFile } = this.settings;
    const { nativeArguments: native } = this.settings;
    const programLine =
      native === undefined
        ? [process.execPath, YOUNG_GENERATION_FLAG, program]
        : [program, ...native];
    const [command = '', ...args] = [...launcher, ...programLine];
    mkdirSync(dirname(logFile), { recursive: true, mode: DIRECTORY_MODE });
    const log = openSync(logFile, 'a', FILE_MODE);
    try {
      return spawn(command, args, {
        cwd: workingDirectory,
        env: { ...inheritedEnvironment(), ...environment, [PARENT_PIPE]: '1' },
        stdio: ['pipe', log, log],
        detached: true,
        windowsHide: true,
      });
    } finally {
      closeSync(log);
    }
  }

  #handleExit(code: number | null, signal: NodeJS.Signals | null): ProcessExit {
    if (this.#status.state === 'paused') this.#status.watchdog.kill('SIGKILL');

    const exit = { code, signal, atMs: performance.now() };
    this.#status = { state: 'stopped', exit };
    for (const listener of this.#exitListeners) listener();
    return exit;
  }

  #requireRun(): Run {
    if (this.#status.state !== 'stopped') return this.#status.run;
    throw new ClusterError(
      'not-running',
      `${this.name} is not running; start it first: start ${this.name}`,
    );
  }
}

/**
 * A paused process can't notice that its pipe is closed. So this small process watches its own pipe. If the parent is
 * gone, the watchdog resumes the paused process, which then stops.
 */
function startResumeWatchdog(pid: number): ChildProcess {
  return spawn('/bin/sh', ['-c', 'read nothing; kill -CONT "$1"', 'guard', String(pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
}

/** The variables that every program needs. Settings of Relevo are passed to each child explicitly. */
function inheritedEnvironment(): Record<string, string | undefined> {
  const names = [
    'PATH',
    'HOME',
    'TMPDIR',
    'TEMP',
    'TMP',
    'TZ',
    'SystemRoot',
    'NODE_OPTIONS',
    'NO_COLOR',
  ];
  return Object.fromEntries(
    names
      .filter((name) => process.env[name] !== undefined)
      .map((name) => [name, process.env[name]]),
  );
}

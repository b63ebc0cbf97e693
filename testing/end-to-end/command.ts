/** Runs the command `relevo` for a test: in the test's process, or as a process of its own. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Readable } from 'node:stream';
import { execa, type Subprocess } from 'execa';
import { printable } from '#core/text/safe-text.js';
import type { CliEnvironment, Output } from '#services/client/cli/environment.js';
import { exitCodeForError, terminalEnvironment } from '#services/client/cli/index.js';
import { runCli, type Terminal } from '#services/client/cli/run-cli.js';
import type { RelevoClient } from '#library/index.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { NODE_COMPILE_CACHE } from './compile-cache.js';

export const RELEVO = join(REPOSITORY, 'services/client/bin/relevo.js');

export interface CommandOptions {
  /**
   * Where the command looks for a `.env`, and saves the plans of `undo`. The default is the
   * system's temporary directory.
   */
  readonly directory?: string;
  /** The command sees no other variables of Relevo. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Standard input. The default is empty. */
  readonly input?: string | Uint8Array;
  /** Whether standard output is a terminal. The default is a pipe. */
  readonly isTerminal?: boolean;
  /** Interrupts the command, as Ctrl+C does. */
  readonly signal?: AbortSignal;
  /** Gets each piece of standard error at once, for a command that keeps running. */
  readonly onStderr?: (text: string) => void;
  /** Gets each client that the command has connected. */
  readonly onConnect?: (client: RelevoClient) => void;
}

export interface Answered {
  /** The exit status; null if a signal ended the process. */
  readonly status: number | null;
  readonly out: string;
  readonly err: string;
}

/**
 * Runs the command in this process, with real connections. That saves 0.3 s for each call. Paths in `words` must
 * be absolute. Use `spawnRelevo` if signals, pipes, child processes or the working directory are the point.
 */
export async function relevo(
  words: readonly string[],
  {
    directory = tmpdir(),
    environment = {},
    input = '',
    isTerminal = false,
    signal = new AbortController().signal,
    onStderr,
    onConnect,
  }: CommandOptions = {},
): Promise<Answered> {
  const [stdout, stderr] = [new RecordedOutput(isTerminal), new RecordedOutput(false, onStderr)];
  const clients: Promise<RelevoClient>[] = [];
  const cli: CliEnvironment = {
    ...realEnvironment(),
    command: 'relevo',
    environment,
    directory,
    userDirectory: directory,
    planDirectory: environment['RELEVO_UNDO_DIR'] ?? join(directory, '.relevo_undo'),
    stdout,
    stderr,
    openInput: () => Readable.from([Buffer.from(input)]),
    ask: undefined,
    connect: async (endpoints, options) => {
      const client = realEnvironment().connect(endpoints, options);
      clients.push(client);
      onConnect?.(await client);
      return client;
    },
  };
  const status = await runCli(words, cli, NO_TERMINAL, signal).catch((error: unknown) => {
    const exit = exitCodeForError(error);
    if (exit === null) throw error;
    stderr.write(`relevo: ${printable((error as Error).message)}\n`);
    return exit;
  });
  // After an interruption or an unknown outcome, the command leaves its connections to the end of its process.
  await Promise.allSettled(clients.map(async (client) => (await client).close(0)));
  return { status, out: stdout.text, err: stderr.text };
}

export interface SpawnOptions extends Pick<CommandOptions, 'directory' | 'environment'> {
  /** Standard input. The default is empty. */
  readonly input?: string | Uint8Array | Readable;
  /** A prefix for the command, such as `ip netns exec ada`. */
  readonly launcher?: readonly string[];
  /** The script to run, such as that of an unpacked release. The default is the command of this repository. */
  readonly program?: string;
}

/**
 * Runs the command as from a shell in `directory`. `child` is available at once, so that a test can send it signals.
 */
export function spawnRelevo(
  words: readonly string[],
  { directory = tmpdir(), environment, input, launcher = [], program = RELEVO }: SpawnOptions = {},
): Promise<Answered> & { readonly child: Subprocess } {
  const [file = '', ...rest] = [...launcher, process.execPath, program, ...words];
  const child = execa(file, rest, {
    cwd: directory,
    extendEnv: false,
    env: {
      PATH: process.env['PATH'],
      NODE_COMPILE_CACHE,
      RELEVO_UNDO_DIR: join(directory, '.relevo_undo'),
      ...environment,
    },
    ...(input === undefined ? { stdin: 'ignore' } : { input }),
    reject: false,
    stripFinalNewline: false,
    forceKillAfterDelay: false,
  });
  const answered = child.then(({ exitCode, signal, shortMessage, stdout, stderr }) => {
    if (exitCode === undefined && signal === undefined) throw new Error(shortMessage);
    return { status: exitCode ?? null, out: stdout, err: stderr };
  });
  return Object.assign(answered, { child });
}

/** Returns the standard output of a command. Rejects, with its errors, unless its exit status is 0. */
export async function outputOf(command: Promise<Answered>): Promise<string> {
  const { status, out, err } = await command;
  if (status !== 0) throw new Error(`relevo ended with status ${String(status)}: ${err}${out}`);
  return out;
}

let real: CliEnvironment | undefined;

/** There is only one, because it listens to the standard streams. */
function realEnvironment(): CliEnvironment {
  return (real ??= terminalEnvironment());
}

const NO_TERMINAL: Terminal = {
  input: Readable.from([]),
  output: process.stdout,
  isInteractive: false,
  historyFile: '',
};

class RecordedOutput implements Output {
  readonly columns = 80;
  readonly #chunks: Buffer[] = [];

  constructor(
    readonly isTerminal: boolean,
    readonly onWrite?: (text: string) => void,
  ) {}

  write(data: string | Uint8Array): void {
    this.#chunks.push(Buffer.from(data));
    this.onWrite?.(Buffer.from(data).toString());
  }

  get text(): string {
    return Buffer.concat(this.#chunks).toString();
  }
}

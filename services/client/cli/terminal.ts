/** Implements `CliEnvironment` for a real process, with its standard streams and real connections. */
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { isatty } from 'node:tty';
import { fileURLToPath } from 'node:url';
import zlib from 'node:zlib';
import { useNativeCrc32 } from '#core/storage/index.js';
import { settingsDirectory, invocationDirectory } from '#runtime/config/index.js';
import { exitProcess } from '#runtime/lifecycle/signals.js';
import { Relevo } from '#library/index.js';
import { StatusClient } from './cluster/status-client.js';
import { ExitCode } from './exit-code.js';
import { StandardStream } from './output/standard-stream.js';
import { readSecret } from './prompt/secret.js';
import type { CliEnvironment } from './environment.js';

interface ProcessEnvironment extends CliEnvironment {
  /** Flushes the output and exits, even with open connections. If output was lost, the exit code is never 0. */
  exit(code: ExitCode): Promise<never>;
}

export function terminalEnvironment(): ProcessEnvironment {
  useNativeCrc32(zlib.crc32);
  // A failed write to standard error must not end the command or change its exit code.
  const stderr = new StandardStream(process.stderr, () => undefined);
  const stdout: StandardStream = new StandardStream(process.stdout, () =>
    process.exit(reportLostOutput(stdout, stderr)),
  );
  const canAsk = isatty(0) && stderr.isTerminal;
  return {
    exit: async (code) => {
      await Promise.all([stdout.flush(), stderr.flush()]);
      exitProcess(code === ExitCode.ok ? reportLostOutput(stdout, stderr) : code);
    },
    // Hints print the command in the way that the user has started it.
    command: process.env['npm_lifecycle_event'] === 'client' ? 'npm run client --' : 'relevo',
    version: readVersion(),
    environment: process.env,
    directory: settingsDirectory(process.env, process.cwd()),
    userDirectory: invocationDirectory(process.env, process.cwd()),
    planDirectory: process.env['RELEVO_UNDO_DIR'] || join(findHome(), '.relevo_undo'),
    stdout,
    stderr,
    openInput: () => process.stdin,
    ask: canAsk ? askAtTerminal : undefined,
    askSecret: canAsk
      ? (question, signal) => readSecret(process.stdin, stderr, question, signal)
      : undefined,
    connect: (endpoints, options) => Relevo.connect(endpoints, options),
    openStatus: (address, tls, clusterId) => new StatusClient(address, tls, clusterId),
    now: () => performance.now(),
  };
}

function askAtTerminal(question: string, signal: AbortSignal): Promise<string> {
  if (process.stdin.readableEnded) return Promise.resolve('');
  // The terminal itself edits the line, so Ctrl+C stays a signal.
  const lines = createInterface({
    input: process.stdin,
    output: process.stderr,
    terminal: false,
    signal,
  });
  return new Promise<string>((resolve) => {
    lines.once('close', () => resolve('')).question(question, resolve);
  }).finally(() => lines.close());
}

/** Reports a failed write, and returns the exit code (0 if none failed). A closed pipe (`| head`) gets no message. */
function reportLostOutput(
  { failure, isTerminal }: StandardStream,
  stderr: StandardStream,
): ExitCode {
  if (failure === null) return ExitCode.ok;
  // A terminal that was closed gives EIO.
  if (failure.code === (isTerminal ? 'EIO' : 'EPIPE')) return ExitCode.outputClosed;
  stderr.write(
    `relevo: cannot write standard output: ${failure.message}; the output is incomplete\n`,
  );
  return ExitCode.notWritten;
}

/** Searches upwards for package.json, because the built file is in another directory than the source. */
function readVersion(): string {
  let directory = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(directory, 'package.json'))) directory = dirname(directory);
  const text = readFileSync(join(directory, 'package.json'), 'utf8');
  const { version: release } = JSON.parse(text) as { version: string };
  return `relevo ${release}, Node ${process.version}`;
}

/** Returns the path of the file in which the prompt saves its lines. */
export function homeHistoryFile(environment: CliEnvironment['environment']): string {
  return environment['RELEVO_HISTORY'] ?? join(findHome(), '.relevo_history');
}

/** A user of systemd's `DynamicUser`, or of `docker run --user`, may have no home. */
function findHome(): string {
  try {
    return homedir();
  } catch {
    return process.cwd();
  }
}

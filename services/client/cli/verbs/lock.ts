/** `lock` and `elect`, like those of etcdctl. They hold their key until Ctrl+C, or while a program runs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import process from 'node:process';
import type { Command } from 'commander';
import type { LockOptions, Ownership } from '../../index.js';
import { shown } from '../bytes.js';
import { printable } from '../escapes.js';
import { ExitCode, UsageError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { pairJson } from '../printer.js';
import { seconds } from '../settings.js';
import { list, numberOption, optional, required, type Options, type Verb } from '../verb.js';

const TTL_HELP = 'if this program dies, the next one wins after this time (default: 10s)';
/** As in a shell, for a program that a signal has ended. */
const SIGNAL_EXIT_BASE = 128;

export const lock: Verb = {
  name: 'lock',
  usage: '<name> [program...]',
  summary: 'wait for a lock, and hold it while a program runs, or until you press Ctrl+C',
  completes: 'none',
  options(command: Command) {
    command
      .option('--ttl <time>', TTL_HELP, seconds)
      .option('--try', 'do not wait; exit code 1 if somebody else holds the lock')
      .addHelpText(
        'after',
        `
Put -- before a program with options: relevo lock backup -- tar -cf /tmp/a.tar data
The program gets RELEVO_LOCK_KEY and RELEVO_LOCK_REVISION, and SIGTERM if the lock is lost or this
command is stopped. In a terminal, it must pass that signal on to the programs that it starts.
The exit code is that of the program, or 3 if the lock was lost.`,
      );
  },
  async run(call, args, options) {
    const name = nameOf(required(args, 0));
    const client = await call.client();
    const settings = lockOptions(call, options);
    const held = await (options['try'] === true
      ? client.tryLock(name, settings)
      : client.lock(name, settings));
    if (held !== null) return hold(call, held, list(args, 1));
    call.print.note(`somebody else holds ${name}`);
    return ExitCode.negative;
  },
};

export const elect: Verb = {
  name: 'elect',
  usage: '<name> [value]',
  summary:
    'campaign with a value, and lead until you press Ctrl+C; without a value, show each leader',
  completes: 'none',
  options(command: Command) {
    command.option('--ttl <time>', TTL_HELP, seconds);
  },
  async run(call, args, options) {
    const [name, value] = [nameOf(required(args, 0)), optional(args, 1)];
    const election = (await call.client()).election(name);
    if (value !== undefined) {
      const leadership = await election.campaign(
        await call.value(value),
        lockOptions(call, options),
      );
      return hold(call, leadership, []);
    }
    const { print, signal } = call;
    for await (const leader of election.observe({ signal })) {
      if (print.isJson) print.json(leader && pairJson(leader));
      else if (leader === null) print.note(`nobody leads ${name}`);
      else print.line(`${shown(leader.key)}\t${shown(leader.value)}`);
    }
    return ExitCode.interrupted;
  },
};

function nameOf(argument: string): string {
  if (argument === '') throw new UsageError('the name is empty');
  return argument;
}

function lockOptions({ signal, settings }: Invocation, options: Options): LockOptions {
  const ttl = numberOption(options, 'ttl');
  const { isTimeoutGiven, timeoutMs } = settings;
  return { signal, ...(ttl !== undefined && { ttl }), ...(isTimeoutGiven && { timeoutMs }) };
}

async function hold(
  call: Invocation,
  held: Ownership,
  [program, ...args]: readonly string[],
): Promise<ExitCode> {
  const ending = AbortSignal.any([call.signal, held.signal]);
  try {
    const exit = await (program === undefined
      ? showUntil(ending, call, held)
      : runUntil(ending, held, program, args));
    if (!held.signal.aborted) return exit;
    call.print.note(`relevo: ${(held.signal.reason as Error).message}`);
    return ExitCode.unavailable;
  } finally {
    // Its failure must not hide the exit code. The lease ends by itself.
    await held.release({ timeoutMs: 2_000 }).catch(() => undefined);
  }
}

async function showUntil(
  ending: AbortSignal,
  { print }: Invocation,
  { key, revision }: Ownership,
): Promise<ExitCode> {
  if (print.isJson) print.json({ key, revision });
  else print.line(`${printable(key)}\t${revision}`);
  if (!ending.aborted) await once(ending, 'abort');
  return ExitCode.interrupted;
}

/** Resolves only when the program has ended, so that it never runs beside the next owner because of this command. */
async function runUntil(
  ending: AbortSignal,
  { key, revision }: Ownership,
  program: string,
  args: readonly string[],
): Promise<ExitCode> {
  if (ending.aborted) return ExitCode.interrupted;
  const env = { ...process.env, RELEVO_LOCK_KEY: key, RELEVO_LOCK_REVISION: String(revision) };
  // A process group of its own lets a signal reach the programs that it starts. But it would lose its terminal.
  const detached = !process.stdin.isTTY && process.platform !== 'win32';
  const child = spawn(program, args, { stdio: 'inherit', env, detached });
  const send = (signal: NodeJS.Signals) => (): void => {
    try {
      if (child.pid !== undefined) process.kill(detached ? -child.pid : child.pid, signal);
    } catch {
      // It has ended already.
    }
  };
  const [stop, kill] = [send('SIGTERM'), send('SIGKILL')];
  ending.addEventListener('abort', stop);
  process.on('SIGTERM', stop).on('SIGHUP', stop).on('exit', kill);
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    return (code ?? SIGNAL_EXIT_BASE + constants.signals[signal]) as ExitCode;
  } catch (error) {
    throw new UsageError(`${program} did not start: ${(error as Error).message}`);
  } finally {
    ending.removeEventListener('abort', stop);
    process.off('SIGTERM', stop).off('SIGHUP', stop).off('exit', kill);
  }
}

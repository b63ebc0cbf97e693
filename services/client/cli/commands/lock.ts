/**
 * `relevo lock` and `relevo elect` offer the library's locks and elections to shell scripts, like the commands of
 * etcdctl. They hold their key until Ctrl+C, or while a program runs.
 */
import { once } from 'node:events';
import type { LockOptions, Ownership } from '#library/index.js';
import { quoteText } from '#core/text/safe-text.js';
import { describeHolder } from '#library/holder.js';
import { formatBytes } from '../output/bytes.js';
import { printableLine } from '#core/text/safe-text.js';
import { dieOfSignalAtExit } from '#runtime/lifecycle/signals.js';
import { ExitCode, UsageError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { pairJson } from '../output/results.js';
import { parseWholeSeconds } from '../option-values.js';
import { runLocked } from '../run/with-lock.js';
import type { Command } from '../command.js';

const TTL_HELP = 'if this command dies, the next candidate wins after this time (default: 10s)';
const HOLDER_TIMEOUT_MS = 2_000;
const RELEASE_TIMEOUT_MS = 2_000;

export const lock: Command<[string, string[]], { ttl?: number; try?: true }> = {
  name: 'lock',
  usage: '<name> [program...]',
  summary: 'wait for a lock, and hold it while a program runs, or until you press Ctrl+C',
  options(parser) {
    parser
      .option('--ttl <time>', TTL_HELP, parseWholeSeconds)
      .option('--try', 'do not wait; if the lock is held, name the holder and exit with 1')
      .addHelpText(
        'after',
        `
Put -- before a program with options: relevo lock backup -- tar -cf /tmp/a.tar data
The lock is held until the program and all processes that it starts have ended.
They get SIGTERM if a signal ends this command, and SIGKILL at a second Ctrl+C.
If the lock is lost, they get SIGTERM, and SIGKILL about a second later.
The exit code is that of the program, or 4 if the lock was lost meanwhile.

Two programs can still run at once: if this host is paused or cut off, if this
command gets SIGSTOP or SIGKILL, or if the key is deleted. Then only fencing
protects. The program gets RELEVO_LOCK_KEY and RELEVO_LOCK_REVISION. The system
that it writes to must refuse a lower revision than it has seen.`,
      );
  },
  async run(invocation, [name, program], options) {
    requireName(name);
    // After Ctrl+C, a script must not go on as if its job had run.
    if (program.length > 0)
      invocation.signal.addEventListener('abort', () => dieOfSignalAtExit('SIGINT'));
    const client = await invocation.client();
    const acquireOptions = lockOptions(invocation, options.ttl);
    const ownership = await (options.try === true
      ? client.tryLock(name, acquireOptions)
      : client.lock(name, acquireOptions));
    if (ownership !== null) return hold(invocation, ownership, program);
    // A lock has the keys of an election. The holder may be gone by now, and a failed read must not change the answer.
    const holder = await client
      .election(name)
      .leader({ signal: invocation.signal, timeoutMs: HOLDER_TIMEOUT_MS })
      .catch(() => null);
    invocation.print.note(
      holder === null ? `somebody else held ${quoteText(name)}` : describeHolder(name, holder),
    );
    return ExitCode.negative;
  },
};

export const elect: Command<[string, string?], { ttl?: number }> = {
  name: 'elect',
  usage: '<name> [value]',
  summary:
    'campaign with a value, and lead until you press Ctrl+C; without a value, show each leader',
  options(parser) {
    parser.option('--ttl <time>', TTL_HELP, parseWholeSeconds);
  },
  async run(invocation, [name, value], { ttl }) {
    requireName(name);
    const election = (await invocation.client()).election(name);
    if (value !== undefined) {
      const leadership = await election.campaign(
        await invocation.value(value),
        lockOptions(invocation, ttl),
      );
      return hold(invocation, leadership, []);
    }
    const { print, signal } = invocation;
    for await (const leader of election.observe({ signal })) {
      if (print.isJson) print.json(leader && pairJson(leader));
      else if (leader === null) print.note(`nobody leads ${name}`);
      else print.line(`${formatBytes(leader.key)}\t${formatBytes(leader.value)}`);
    }
    return ExitCode.interrupted;
  },
};

function requireName(name: string): void {
  if (name === '') throw new UsageError('the name is empty');
}

function lockOptions({ signal, settings }: Invocation, ttl: number | undefined): LockOptions {
  const { isTimeoutGiven, timeoutMs } = settings;
  return { signal, ...(ttl !== undefined && { ttl }), ...(isTimeoutGiven && { timeoutMs }) };
}

/**
 * Holds the lock or leadership while the program runs, or until Ctrl+C if there is no program. Then releases the lock
 * or leadership.
 */
async function hold(
  invocation: Invocation,
  ownership: Ownership,
  program: readonly string[],
): Promise<ExitCode> {
  // `ownership.signal` is aborted when the lock or leadership is lost.
  const stopSignal = AbortSignal.any([invocation.signal, ownership.signal]);
  try {
    let exit: ExitCode = ExitCode.interrupted;
    if (program.length === 0) await printAndWait(stopSignal, invocation, ownership);
    else if (!stopSignal.aborted) exit = await runLocked(invocation, ownership, program);
    if (!ownership.signal.aborted) return exit;
    invocation.print.note(`relevo: ${(ownership.signal.reason as Error).message}`);
    // A program may have done a part of its work.
    return program.length === 0 ? ExitCode.unavailable : ExitCode.unknown;
  } finally {
    // A failed release must not hide the exit code. The lease expires by itself.
    await ownership.release({ timeoutMs: RELEASE_TIMEOUT_MS }).catch(() => undefined);
  }
}

async function printAndWait(
  stopSignal: AbortSignal,
  { print }: Invocation,
  { key, revision }: Ownership,
): Promise<void> {
  if (print.isJson) print.json({ key, revision });
  else print.line(`${printableLine(key)}\t${revision}`);
  if (!stopSignal.aborted) await once(stopSignal, 'abort');
}

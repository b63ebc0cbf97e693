/** Defines the exit codes of `relevo` and maps errors to them. The codes tell a script whether a retry is safe. */
import { ConfigError } from '#runtime/config/index.js';
import { WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { Interrupted, PreconditionFailed, UsageError } from '#runtime/lifecycle/command-errors.js';
import { InvalidLocation } from '#services/archiver/process/store/target.js';
import { hasCode, RelevoError } from '#library/index.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { TlsProblem } from '#runtime/tls/index.js';
import { AdminRefused, StatusUnavailable, WrongCluster } from './cluster/status-client.js';

export { Interrupted, PreconditionFailed, UsageError };

export const ExitCode = {
  ok: 0,
  /** The answer is no: the key does not exist, a comparison failed, or the leadership did not move. */
  negative: 1,
  /** The arguments or settings are invalid, or the cluster refused the request. A retry does not help. */
  usage: 2,
  /** Nothing happened; try again later. */
  unavailable: 3,
  /** A write, a leadership transfer, or the work of a program under a lock may or may not have happened. */
  unknown: 4,
  /** The cluster accepts writes, but a node is not healthy. Writes continue even if one more node fails. */
  degraded: 5,
  /** The cluster accepts writes, but a node is not healthy. If one more node fails, writes stop. */
  noFaultTolerance: 6,
  /** There is no leader or no majority, so nothing can be written. */
  notServing: 7,
  /** A file or standard output could not be written. A change of the cluster may have happened before that. */
  notWritten: 8,
  interrupted: 130,
  /** The output pipe was closed early. This is the shell's usual code for SIGPIPE. */
  outputClosed: 141,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** Returns the exit code of `relevo cluster` and `relevo doctor`. A healthy node has an empty `problem`. */
export function exitCodeForHealth({ nodes, health, conflict }: ClusterView): ExitCode {
  if (!health.serves) return ExitCode.notServing;
  if (nodes.every(({ problem }) => problem === ''))
    return conflict === undefined ? ExitCode.ok : ExitCode.negative;
  return health.failuresTolerated > 0 ? ExitCode.degraded : ExitCode.noFaultTolerance;
}

/** Returns a handler for `catch` that turns a `RelevoError` with this code into null, and rethrows any other error. */
export function nullIf(code: RelevoError['code']): (error: unknown) => null {
  return (error) => {
    if (hasCode(error, code)) return null;
    throw error;
  };
}

/** Returns the error for a command that has done some of its steps. It must not promise that nothing was changed. */
export function asPartlyDone(error: unknown, remedy: string): unknown {
  if (exitCodeForError(error) !== ExitCode.unavailable) return error;
  const reason = error instanceof RelevoError ? error.reason : (error as Error).message;
  return new RelevoError('timeout', 'unknown', `${reason}; the earlier steps are done: ${remedy}`);
}

/**
 * Returns the exit code for an expected error. Returns null for any other error, which is a bug and must not be hidden.
 */
export function exitCodeForError(error: unknown): ExitCode | null {
  if (error instanceof UsageError || error instanceof ConfigError) return ExitCode.usage;
  if (error instanceof TlsProblem || error instanceof WrongCluster) return ExitCode.usage;
  if (error instanceof InvalidLocation) return ExitCode.usage;
  if (error instanceof WriteFailed) return ExitCode.notWritten;
  if (error instanceof StatusUnavailable) return ExitCode.unavailable;
  if (error instanceof AdminRefused) return ExitCode.negative;
  if (!(error instanceof RelevoError)) return null;
  switch (error.outcome) {
    case 'not-done':
      return ExitCode.unavailable;
    case 'refused':
      return ExitCode.usage;
    case 'unknown':
      return ExitCode.unknown;
  }
}

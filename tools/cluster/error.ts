/**
 * Defines the expected errors of starting and controlling a local cluster. `npm start` prints their message, which says
 * what to do next, without a stack trace.
 */
import { sep } from 'node:path';
import { WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { ownerProblem } from '#runtime/lifecycle/file-owner.js';

export type ClusterErrorCode =
  | 'bad-record'
  | 'foreign-directory'
  | 'unwritable'
  | 'wrong-node-count'
  | 'port-busy'
  | 'wrong-settings'
  | 'unknown-process'
  | 'already-running'
  | 'not-running'
  | 'unsupported'
  | 'ended-early'
  | 'not-ready';

export class ClusterError extends Error {
  override readonly name = 'ClusterError';
  readonly code: ClusterErrorCode;

  constructor(code: ClusterErrorCode, message: string) {
    super(message);
    this.code = code;
  }

  /** True for wrong options or a wrong environment, false for a failure. */
  get isUsage(): boolean {
    return USAGE_CODES.has(this.code);
  }
}

const USAGE_CODES: ReadonlySet<ClusterErrorCode> = new Set([
  'bad-record',
  'foreign-directory',
  'unwritable',
  'wrong-node-count',
  'port-busy',
  'wrong-settings',
]);

/**
 * Explains an error of the file system. Returns null for other errors. Advice about an owner covers all of
 * `dataDirectory`, because a start with sudo changes the files of every node.
 */
export function explainFileError(error: unknown, dataDirectory: string): ClusterError | null {
  if (!(error instanceof Error)) return null;
  const cause = error instanceof WriteFailed ? error.cause : error;
  // A failed write has no path, and the launcher writes only into the data directory.
  const { code, path = code === 'ENOSPC' ? dataDirectory : undefined } =
    cause as NodeJS.ErrnoException;
  const reason = FILE_ERROR_REASONS[code ?? ''];
  if (reason === undefined || path === undefined) return null;
  const tree = path.startsWith(dataDirectory + sep) ? dataDirectory : path;
  const explanation =
    ownerProblem(path, 'write', tree) ?? `${reason}; correct this, and start again.`;
  return new ClusterError('unwritable', `cannot use ${path} (${code}): ${explanation}`);
}

const FILE_ERROR_REASONS: Readonly<Record<string, string>> = {
  EACCES: 'this user has no permission',
  EPERM: 'this user has no permission',
  EROFS: 'the file system is read-only',
  ENOSPC: 'the disk is full',
  ENOTDIR: 'a part of the path is a file, not a directory',
};

/**
 * Lists and reads the files of a data directory for the dashboard. The path comes from the network,
 * so only the file names that the storage uses are allowed. Password hashes (verifiers) are redacted.
 */
import { constants } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { VERIFIER_CONTEXT_LENGTH, withoutVerifiers } from '#core/text/hidden-verifiers.js';
import type { DataFile, ReadFileResponse } from '#proto/generated/relevo/v1/observe.js';

/** The maximum size of a piece, which is the part of a file that one ReadFile call returns. */
const PIECE_BYTES_MAX = 256 * 1024;
const FILES_MAX = 1_000;
const SUBDIRECTORIES = ['', 'log', 'snapshots', 'quarantine'] as const;
/** Allows one subdirectory and no leading dot. So hidden files and paths outside the directory never match. */
const ALLOWED_PATH =
  /^(?:(?:log|snapshots|quarantine)\/)?[A-Za-z0-9][A-Za-z0-9_.-]{0,80}\.(?:jsonl|json|txt)$/;
const SNAPSHOT_PATH = /^snapshots\/(\d{20})\.jsonl$/;

/** Makes `open` fail for a symbolic link. Windows does not have this flag. */
const O_NOFOLLOW_IF_SUPPORTED = (constants as { readonly O_NOFOLLOW?: number }).O_NOFOLLOW ?? 0;

/** Returns the path, or null if a file of this name is never shown. */
export function allowedPath(path: string): string | null {
  return ALLOWED_PATH.test(path) && !path.includes('..') ? path : null;
}

/** Lists the files by name, at most FILES_MAX. Skips files that are deleted meanwhile. */
export async function listDataFiles(directory: string): Promise<DataFile[]> {
  const files: DataFile[] = [];
  for (const subdirectory of SUBDIRECTORIES) {
    const names = await readdir(join(directory, subdirectory)).catch(() => []);
    for (const name of names.sort()) {
      const path = subdirectory === '' ? name : `${subdirectory}/${name}`;
      if (allowedPath(path) === null || files.length >= FILES_MAX) continue;
      const stats = await stat(join(directory, path)).catch(() => null);
      if (stats === null || !stats.isFile()) continue;
      files.push({
        path,
        bytes: stats.size,
        // The log index in the name of a snapshot, or 0 for other files.
        stateIndex: Number(SNAPSHOT_PATH.exec(path)?.[1] ?? 0),
      });
    }
  }
  return files;
}

/**
 * Reads up to `length` bytes, or the largest piece if `length` is 0. Returns null if there is no such file, or if it is
 * a symbolic link. Password hashes are replaced by asterisks.
 */
export async function readDataFile(
  directory: string,
  path: string,
  offset: number,
  length: number,
): Promise<ReadFileResponse | null> {
  if (allowedPath(path) === null) return null;
  const flags = constants.O_RDONLY | O_NOFOLLOW_IF_SUPPORTED;
  const file = await open(join(directory, path), flags).catch(() => null);
  if (file === null) return null;
  try {
    const stats = await file.stat();
    if (!stats.isFile()) return null;
    const lengthMax = length === 0 ? PIECE_BYTES_MAX : Math.min(length, PIECE_BYTES_MAX);
    const pieceBytes = Math.max(0, Math.min(lengthMax, stats.size - offset));
    // The piece may begin inside a password hash. So also read some bytes before it, to recognise and redact that hash.
    const contextBytes = Math.min(offset, VERIFIER_CONTEXT_LENGTH);
    const buffer = Buffer.alloc(contextBytes + pieceBytes);
    const { bytesRead } = await file.read(buffer, 0, buffer.length, offset - contextBytes);
    const redacted = withoutVerifiers(buffer.toString('latin1', 0, bytesRead));
    return { data: Buffer.from(redacted.slice(contextBytes), 'latin1'), bytes: stats.size };
  } finally {
    await file.close();
  }
}

/**
 * A backup is read in several passes. So a pipe or a compressed file is first copied to a temporary file, in TMPDIR.
 */
import { createReadStream, createWriteStream, mkdtempSync, rmSync, statSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { AtomicFile, WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { Interrupted, PreconditionFailed, UsageError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';

/** This many bytes at the start of a file are enough to recognize its format. */
const HEAD_BYTES = 300;
/** The first bytes of a gzip file (RFC 1952, section 2.3.1), in hexadecimal. */
const GZIP_MAGIC = /^1f8b/;
/** The first bytes of the formats that the user must unpack. */
const PACKED_MAGICS = {
  zip: /^504b0304/,
  tar: /^.{514}7573746172(00|202000)/,
  '7z': /^377abcaf271c/,
  rar: /^526172211a07/,
  bzip2: /^425a683.314159265359/,
  xz: /^fd377a585a00/,
  zstd: /^28b52ffd/,
  lz4: /^04224d18/,
};

export const readHead = (path: string): Promise<Buffer> =>
  buffer(createReadStream(path, { end: HEAD_BYTES }));

/**
 * Calls `use` with the path of a regular file that has the uncompressed bytes of `source`,
 * which is a path or `-` for standard input. Throws a UsageError if the source can't be read or is packed,
 * and `WriteFailed` if there is no room for the copy.
 */
export async function withPlainFile<Result>(
  { cli, signal }: Invocation,
  source: string,
  use: (path: string) => Result | Promise<Result>,
): Promise<Result> {
  const name = source === '-' ? 'standard input' : source;
  let directory: string | undefined;
  let path = source;
  const createCopy = (file: string) => {
    directory ??= mkdtempSync(join(tmpdir(), 'relevo-'));
    path = join(directory, file);
    return createWriteStream(path);
  };
  const copyIfNeeded = async (): Promise<void> => {
    if (source === '-' || !statSync(source).isFile()) {
      const input = source === '-' ? cli.openInput() : createReadStream(source);
      await pipeline(input, createCopy('input'), { signal });
    }
    if (GZIP_MAGIC.test((await readHead(path)).toString('hex')))
      await pipeline(createReadStream(path), createGunzip(), createCopy('plain'), { signal });
    const head = (await readHead(path)).toString('hex');
    const [format] = Object.entries(PACKED_MAGICS).find(([, magic]) => magic.test(head)) ?? [];
    if (format !== undefined)
      throw new PreconditionFailed(
        `${name} is packed with ${format}; unpack it, and give the file that is in it`,
      );
  };
  try {
    await copyIfNeeded().catch((error: unknown) => {
      throw signal.aborted ? new Interrupted() : explain(error as NodeJS.ErrnoException, name);
    });
    return await use(path);
  } catch (error) {
    // The user does not know the name of the copy.
    if (error instanceof UsageError && path !== source)
      error.message = error.message.replaceAll(path, () => name);
    throw error;
  } finally {
    if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * Calls `use` with a new file in TMPDIR, which appears at `path` after its commit. The file is removed when `use` has
 * ended.
 */
export async function withScratchFile<Result>(
  use: (file: AtomicFile, path: string) => Promise<Result>,
): Promise<Result> {
  const directory = await mkdtemp(join(tmpdir(), 'relevo-')).catch((error: unknown) => {
    throw new WriteFailed(`to ${tmpdir()} (TMPDIR)`, error);
  });
  const path = join(directory, 'backup');
  let file: AtomicFile | undefined;
  try {
    file = new AtomicFile(path);
    return await use(file, path);
  } finally {
    file?.abandon();
    rmSync(directory, { recursive: true, force: true });
  }
}

function explain(error: NodeJS.ErrnoException, name: string): Error {
  if (error instanceof UsageError) return error;
  return error.syscall === 'write' || error.syscall === 'mkdtemp'
    ? new WriteFailed(`a copy of ${name} to ${tmpdir()} (TMPDIR)`, error)
    : new UsageError(`cannot read ${name}: ${error.message}`);
}

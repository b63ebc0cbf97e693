/** Lets a command read an archive with the code of services/archiver. */
import { statSync } from 'node:fs';
import { WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { Archive, Refusal } from '#services/archiver/archive.js';
import { SeveralLives } from '#services/archiver/moments.js';
import { CallFailed, dispatch, type Steps } from '#services/archiver/ports.js';
import { createSha256, drive } from '#services/archiver/process/driver.js';
import { createStorePort } from '#services/archiver/process/store-port.js';
import { openTarget } from '#services/archiver/process/store/index.js';
import { Interrupted, PreconditionFailed } from '../exit-code.js';
import type { Invocation } from '../invocation.js';

export function isArchiveLocation(source: string): boolean {
  try {
    return source.includes('://') || statSync(source).isDirectory();
  } catch {
    return false;
  }
}

/** Runs the steps of `read`. Throws `PreconditionFailed` if the archive refuses, or cannot be read. */
export async function readArchive<Result>(
  invocation: Invocation,
  location: string,
  read: (archive: Archive) => Steps<Result>,
): Promise<Result> {
  const finished = new AbortController();
  const signal = AbortSignal.any([invocation.signal, finished.signal]);
  const ports = { store: createStorePort(openTarget(location, signal)) };
  try {
    return await drive(read(new Archive(location, createSha256)), (call) => dispatch(ports, call));
  } catch (error) {
    if (signal.aborted) throw new Interrupted();
    if (error instanceof SeveralLives) for (const line of error.lines) invocation.print.note(line);
    if (error instanceof Refusal) throw new PreconditionFailed(error.message);
    if (!(error instanceof CallFailed)) throw error;
    if (error.cause instanceof WriteFailed) throw error.cause;
    throw new PreconditionFailed(`cannot read ${location}: ${error.message}`);
  } finally {
    finished.abort();
  }
}

/** A target keeps the files of an archive. It is a folder (`folder.ts`) or an S3 bucket (`s3.ts`). */
import { createHash } from 'node:crypto';

export interface StoredFile {
  /** `FILE` or `FOLDER/FILE`. */
  readonly name: string;
  readonly bytes: number;
}

export interface Upload {
  readonly bytes: number;
  /** In hexadecimal. */
  readonly sha256: string;
  /** Returns the content from its start. This method can be called more than once. */
  open(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** Calls can run concurrently. A call rejects only after the target's own retries, or when its signal aborts. */
export interface Target {
  /**
   * Returns the files of the location and of its direct folders, in any order. It may skip folders not named `life*`.
   */
  list(): Promise<StoredFile[]>;
  /** Throws `FileMissing` if the file does not exist, or `FileUnreadable`. */
  read(name: string): AsyncIterable<Uint8Array>;
  /**
   * Writes a file durably, and completely or not at all. It never overwrites.
   * Returns true if the file now has this content, and false if the file has other content.
   * After a rejection the file may exist, and it is safe to repeat the call.
   */
  create(name: string, upload: Upload): Promise<boolean>;
  /** Does nothing if the file does not exist. */
  remove(name: string): Promise<void>;
}

export class InvalidLocation extends Error {}

export class FileMissing extends Error {
  constructor(name: string) {
    super(`${name} does not exist`);
  }
}

/** The file exists, but cannot be read until an operator acts. */
export class FileUnreadable extends Error {}

/** Reads the file, and compares it with the upload. */
export async function hasContent(target: Target, name: string, upload: Upload): Promise<boolean> {
  const hash = createHash('sha256');
  try {
    for await (const chunk of target.read(name)) hash.update(chunk);
  } catch (error) {
    if (error instanceof FileUnreadable) return false;
    throw error;
  }
  return hash.digest('hex') === upload.sha256;
}

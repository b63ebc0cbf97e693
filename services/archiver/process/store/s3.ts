/** Keeps the files of an archive in an S3 bucket. */
import { createHash } from 'node:crypto';
import { STATUS_CODES } from 'node:http';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CompletedPart, S3 } from '@aws-sdk/client-s3';
import { Retries, type S3Failure } from './s3-retries.js';
import {
  FileMissing,
  FileUnreadable,
  hasContent,
  InvalidLocation,
  type StoredFile,
  type Target,
  type Upload,
} from './target.js';

/** A larger file is uploaded in parts. */
const PART_BYTES_MIN = 8 * 1024 * 1024;
/** The limit of S3. */
const PARTS_MAX = 10_000;
const CONCURRENT_PARTS = 3;
const CLEAN_UP_TIMEOUT_MS = 2_000;
const NOT_FOUND = 404;
const PROXY_AUTHENTICATION_REQUIRED = 407;
const CONFLICT = 409;
const PRECONDITION_FAILED = 412;
const NOT_IMPLEMENTED = 501;
/** Matches `FILE` and `FOLDER/FILE`, but no deeper object and no folder marker. */
const LISTED_NAME = /^([^/]+\/)?[^/]+$/;

export class Bucket implements Target {
  readonly #bucket: string;
  /** The prefix of all object keys. It is empty, or ends with a slash. */
  readonly #prefix: string;
  readonly #options: { readonly abortSignal: AbortSignal };
  #client: Promise<S3> | null = null;
  /** False after the server has refused If-None-Match, and accepted the same write without it. */
  #knowsCondition = true;

  /** Throws `InvalidLocation` unless `location` is `s3://BUCKET` or `s3://BUCKET/PATH`. */
  constructor(location: string, signal: AbortSignal) {
    const [, bucket, path = ''] = /^s3:\/\/(\w[\w.-]*)((?:\/\w[\w.=-]*)*)\/?$/.exec(location) ?? [];
    if (bucket === undefined) {
      throw new InvalidLocation(
        `${location}: expected a folder, or s3://BUCKET/PATH with letters, digits and . _ - =`,
      );
    }
    this.#bucket = bucket;
    this.#prefix = `${path}/`.slice(1);
    this.#options = { abortSignal: signal };
  }

  async list(): Promise<StoredFile[]> {
    const { files, folders } = await this.#listFolder(this.#prefix);
    // The bucket may be shared, with any number of objects in other folders.
    const lives = folders.filter((folder) => folder.startsWith(`${this.#prefix}life`));
    const groups = [files];
    for (const life of lives) groups.push((await this.#listFolder(life)).files);
    return groups.flat();
  }

  /** Returns the files directly in a folder, and the prefixes of its subfolders. */
  async #listFolder(Prefix: string): Promise<{ files: StoredFile[]; folders: string[] }> {
    const files: StoredFile[] = [];
    const folders = new Set<string>();
    let token: string | undefined;
    for (;;) {
      const request = { Bucket: this.#bucket, Prefix, Delimiter: '/', ContinuationToken: token };
      const page = await this.#retry((s3) => s3.listObjectsV2(request, this.#options));
      for (const { Key = '', Size = 0 } of page.Contents ?? []) {
        const name = Key.slice(this.#prefix.length);
        if (LISTED_NAME.test(name)) files.push({ name, bytes: Size });
      }
      for (const folder of page.CommonPrefixes ?? []) folders.add(folder.Prefix ?? '');
      if (page.IsTruncated === false) return { files, folders: [...folders] };
      token = page.NextContinuationToken;
      if (!token) throw new Error('the server does not answer with a list of S3 objects');
    }
  }

  /** An interrupted download continues at the next byte of the same object. */
  async *read(name: string): AsyncGenerator<Uint8Array> {
    let retries = new Retries();
    let offset = 0;
    let etag: string | undefined;
    for (;;) {
      try {
        const s3 = await this.#connect();
        const rest = offset === 0 ? {} : { Range: `bytes=${offset}-` };
        const response = await s3.getObject({ ...this.#objectOf(name), ...rest }, this.#options);
        const body = response.Body as Readable;
        if (offset > 0 && (response.ETag !== etag || response.ContentRange === undefined)) {
          body.destroy();
          throw new Error(
            `${name} has changed during the download, or the server cannot continue it`,
          );
        }
        etag = response.ETag;
        for await (const chunk of body as AsyncIterable<Uint8Array>) {
          offset += chunk.length;
          retries = new Retries();
          yield chunk;
        }
        return;
      } catch (error) {
        if ((error as S3Failure).name === 'NoSuchKey') throw new FileMissing(name);
        if ((error as S3Failure).name === 'InvalidObjectState')
          throw new FileUnreadable(
            'it is in cold storage, such as Glacier; restore it there first',
          );
        await this.#pauseOrThrow(retries, error);
      }
    }
  }

  async create(name: string, upload: Upload): Promise<boolean> {
    const isWritten =
      upload.bytes > PART_BYTES_MIN
        ? await this.#uploadParts(name, upload)
        : await this.#uploadWhole(name, upload);
    // An existing object may come from an attempt whose answer was lost.
    return isWritten || hasContent(this, name, upload);
  }

  async remove(name: string): Promise<void> {
    await this.#retry((s3) =>
      s3.deleteObject(this.#objectOf(name), this.#options).catch(nullIf(NOT_FOUND)),
    );
  }

  async #uploadWhole(name: string, upload: Upload): Promise<boolean> {
    const chunks = [];
    for await (const chunk of upload.open()) chunks.push(chunk);
    const request = { ...this.#objectOf(name), ...bodyOf(Buffer.concat(chunks)) };
    return this.#writeIfAbsent(name, (s3, condition) =>
      s3.putObject({ ...request, ...condition }, this.#options),
    );
  }

  /** After a 409 for CompleteMultipartUpload, S3 accepts only a new upload. */
  async #uploadParts(name: string, upload: Upload): Promise<boolean> {
    const retries = new Retries();
    for (;;) {
      const result = await this.#uploadPartsOnce(name, upload);
      if (typeof result === 'boolean') return result;
      await this.#pauseOrThrow(retries, result.conflict);
    }
  }

  async #uploadPartsOnce(name: string, upload: Upload): Promise<boolean | { conflict: unknown }> {
    const object = this.#objectOf(name);
    const { UploadId } = await this.#retry((s3) => s3.createMultipartUpload(object, this.#options));
    const Parts: CompletedPart[] = [];
    const sendPart = async (data: Buffer): Promise<void> => {
      const part: CompletedPart = { PartNumber: Parts.length + 1 };
      Parts.push(part);
      const request = { ...object, UploadId, PartNumber: part.PartNumber, ...bodyOf(data) };
      part.ETag = (await this.#retry((s3) => s3.uploadPart(request, this.#options))).ETag;
    };
    let isWritten = false;
    try {
      // The senders share one generator. If one sender fails, the generator ends for all senders.
      const source = splitIntoParts(upload);
      await Promise.all(
        Array.from({ length: CONCURRENT_PARTS }, async () => {
          for await (const data of source) await sendPart(data);
        }),
      );
      const request = { ...object, UploadId, MultipartUpload: { Parts } };
      let conflict: unknown;
      isWritten = await this.#writeIfAbsent(name, (s3, condition) =>
        s3
          .completeMultipartUpload({ ...request, ...condition }, this.#options)
          .catch((error: unknown) => {
            if (statusOf(error) !== CONFLICT) throw error;
            conflict = error;
            return null;
          }),
      );
      return conflict === undefined ? isWritten : { conflict };
    } finally {
      // S3 charges for the parts of an unfinished upload. So the parts are removed, even after an interruption.
      if (!isWritten) {
        const s3 = await this.#connect();
        const abortSignal = AbortSignal.timeout(CLEAN_UP_TIMEOUT_MS);
        await s3.abortMultipartUpload({ ...object, UploadId }, { abortSignal }).catch(() => null);
      }
    }
  }

  /**
   * Returns false if the object exists, or if `write` returns null. Some servers ignore If-None-Match, and others
   * refuse it with 501. So each attempt first checks whether the object exists.
   */
  #writeIfAbsent(
    name: string,
    write: (s3: S3, condition: { IfNoneMatch?: '*' }) => Promise<object | null>,
  ): Promise<boolean> {
    const attempt = async (s3: S3, hasCondition: boolean): Promise<boolean> => {
      const existing = await s3
        .headObject(this.#objectOf(name), this.#options)
        .catch(nullIf(NOT_FOUND));
      if (existing !== null) return false;
      try {
        const answer = await write(s3, hasCondition ? { IfNoneMatch: '*' } : {});
        if (!hasCondition) this.#knowsCondition = false;
        return answer !== null;
      } catch (error) {
        if (statusOf(error) === PRECONDITION_FAILED) return false;
        if (statusOf(error) === NOT_IMPLEMENTED && hasCondition) return attempt(s3, false);
        throw error;
      }
    };
    return this.#retry((s3) => attempt(s3, this.#knowsCondition));
  }

  #objectOf(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  #connect(): Promise<S3> {
    return (this.#client ??= import('./s3-client.js').then(({ createClient }) => createClient()));
  }

  async #retry<Result>(attempt: (s3: S3) => Promise<Result>): Promise<Result> {
    const retries = new Retries();
    for (;;) {
      try {
        return await attempt(await this.#connect());
      } catch (error) {
        await this.#pauseOrThrow(retries, error);
      }
    }
  }

  async #pauseOrThrow(retries: Retries, cause: unknown): Promise<void> {
    const signal = this.#options.abortSignal;
    signal.throwIfAborted();
    const pauseMs = retries.onFailure(cause as S3Failure, performance.now(), Math.random());
    if (pauseMs === null) throw new Error(describeFailure(cause as S3Failure), { cause });
    await sleep(pauseMs, undefined, { signal });
  }
}

/** A bucket with Object Lock refuses an upload without a checksum. */
const bodyOf = (Body: Buffer): { Body: Buffer; ContentMD5: string } => ({
  Body,
  ContentMD5: createHash('md5').update(Body).digest('base64'),
});

/** All parts but the last have the same size, as some servers require. */
async function* splitIntoParts(upload: Upload): AsyncGenerator<Buffer> {
  const partBytes = Math.max(PART_BYTES_MIN, Math.ceil(upload.bytes / PARTS_MAX));
  let chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of upload.open()) {
    chunks.push(chunk);
    bytes += chunk.length;
    while (bytes >= partBytes) {
      yield Buffer.concat(chunks, partBytes);
      bytes -= partBytes;
      chunks = [chunk.subarray(chunk.length - bytes)];
    }
  }
  if (bytes > 0) yield Buffer.concat(chunks);
}

const statusOf = (error: unknown): number | undefined =>
  (error as S3Failure).$metadata?.httpStatusCode;

/** Returns a handler for `catch` that accepts one HTTP status. */
const nullIf =
  (status: number) =>
  (error: unknown): null => {
    if (statusOf(error) === status) return null;
    throw error;
  };

function describeFailure({ name, message, code, $metadata }: S3Failure): string {
  // A failed connection to a host with several addresses has only a code. Further lines are hints for programmers.
  const reason = message.split('\n')[0] || (code ?? name);
  if (name === 'CredentialsProviderError')
    return `no credentials for S3 (${reason}); set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give this host an IAM role`;
  const status = $metadata?.httpStatusCode;
  if (status === undefined) return reason;
  if (status === PROXY_AUTHENTICATION_REQUIRED)
    return 'the proxy of HTTP_PROXY answered with 407 (Proxy Authentication Required)';
  // The answer to HEAD has no body, and so no reason.
  const text = reason === 'UnknownError' ? (STATUS_CODES[status] ?? reason) : reason;
  return `S3 answered with ${status}: ${text}`;
}

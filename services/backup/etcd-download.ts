/**
 * `relevo backup` in front of etcd. It saves etcd's own snapshot, because only that snapshot has the passwords of the
 * users. Both `relevo restore` and `etcdutl snapshot restore` can read the file.
 */
import { createHash } from 'node:crypto';
import type { ServiceError } from '@grpc/grpc-js';
import { METHODS } from '#core/api/methods.js';
import { CHECKSUM_BYTES } from '#core/kv/index.js';
import { decodeViews } from '#core/protobuf/index.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { adminClient } from '#runtime/rpc/admin/admin.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';
import { RelevoError } from '#library/index.js';
import { loadIdentity } from '#library/tls.js';
import type { Source } from './source.js';
import type { BackupOutput } from './backup-writer.js';

/**
 * Commits the output if the snapshot's checksum is correct. Returns the size and the SHA-256 of the
 * file, in hexadecimal.
 */
export async function saveEtcdSnapshot(
  source: Source,
  output: BackupOutput,
): Promise<{ bytes: number; sha256: string }> {
  const progress = source.progress();
  const hash = createHash('sha256');
  let bytes = 0;
  let isComplete = false;
  for await (const blob of download(source)) {
    // The last message is the checksum of all earlier messages.
    isComplete = blob.length === CHECKSUM_BYTES && hash.copy().digest().equals(blob);
    hash.update(blob);
    output.write(blob);
    bytes += blob.length;
    progress.update('wrote', bytes, null);
    await source.flush();
  }
  if (!isComplete)
    throw new RelevoError('malformed', 'not-done', 'the snapshot of etcd has a wrong checksum');
  output.commit();
  return { bytes, sha256: hash.digest('hex') };
}

/** The user's timeout applies to the wait for each part. Throws a RelevoError. */
async function* download(source: Source): AsyncGenerator<Uint8Array> {
  const { tls, timeoutMs } = source.settings;
  const { peer, token } = await source.client();
  if (peer === null)
    throw new RelevoError('connection-lost', 'not-done', 'the connection to the proxy was lost');
  const identity = tls && loadIdentity(tls);
  const client = adminClient(peer.endpoint, identity);
  const { path, response } = METHODS.Snapshot;
  const stream = client.makeServerStreamRequest(
    path,
    asBuffer,
    asBuffer,
    NO_BYTES,
    metadataOf({ token }),
  );
  const cancel = (): void => stream.cancel();
  const onTimeout = (): void =>
    void stream.destroy(new Error(`no data arrived for ${timeoutMs} ms`));
  source.signal.addEventListener('abort', cancel);
  let timer = setTimeout(onTimeout, timeoutMs);
  try {
    for await (const message of stream) {
      clearTimeout(timer);
      yield decodeViews(response, message as Uint8Array).blob;
      timer = setTimeout(onTimeout, timeoutMs);
    }
  } catch (error) {
    const { message, details = message, metadata } = error as Error & Partial<ServiceError>;
    const text = `the snapshot of etcd was not saved: ${details}`;
    throw metadata?.get(OUTCOME_TRAILER)[0] === 'refused'
      ? new RelevoError('invalid', 'refused', text)
      : new RelevoError('connection-lost', 'not-done', text);
  } finally {
    clearTimeout(timer);
    source.signal.removeEventListener('abort', cancel);
    // grpc-js reports the cancellation as an error.
    stream.on('error', () => undefined).cancel();
    client.close();
    identity?.close();
  }
}

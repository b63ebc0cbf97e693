/**
 * Finds out when a member of etcd has had no leader for longer than an election takes. Health tracking needs this to
 * decide that the proxy is cut off.
 *
 * etcd does not report its election timeout. But after three timeouts without a leader, etcd ends the streams that have
 * the metadata `hasleader`. So each `EtcdMember` keeps such a stream open, without any watch on it.
 */
import { Metadata, type Client, type ClientDuplexStream } from '@grpc/grpc-js';
import { METHODS } from '#core/api/methods.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';
import { HAS_LEADER } from '../api/open-call.js';

/** The longest election timeout that etcd accepts. */
const ELECTION_TIMEOUT_MS_MAX = 50_000;

export class ElectionWatch {
  #stream: ClientDuplexStream<Buffer, Buffer> | null = null;

  /**
   * A substitute for the real timeout. While the stream is open, the maximum keeps health tracking waiting for an
   * election. Without the stream the value is 0, so health tracking waits only for its own minimum.
   */
  get electionTimeoutMs(): number {
    return this.#stream === null ? 0 : ELECTION_TIMEOUT_MS_MAX;
  }

  /** Opens the stream, unless it is open. Call this while the member has a leader, or the member refuses the stream. */
  open(client: Client): void {
    if (this.#stream !== null) return;
    const metadata = new Metadata();
    metadata.set(HAS_LEADER, 'true');
    const stream = client.makeBidiStreamRequest(METHODS.Watch.path, asBuffer, asBuffer, metadata);
    const ended = (): void => {
      if (this.#stream === stream) this.#stream = null;
    };
    this.#stream = stream.on('error', ended).on('status', ended).resume();
  }

  close(): void {
    this.#stream?.cancel();
    this.#stream = null;
  }
}

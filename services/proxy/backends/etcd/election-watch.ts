/**
 * Lets a member of etcd say when it has had no leader for longer than an election takes. etcd does not report its election timeout.
 * But it ends the streams with the metadata `hasleader` after three of them. So this class keeps such a stream open, without any watch.
 */
import { Metadata, type Client, type ClientDuplexStream } from '@grpc/grpc-js';
import { METHODS } from '../../../../core/api/methods.js';
import { passThrough } from '../../../../runtime/rpc/transport/raw-messages.js';
import { HAS_LEADER } from '../../api/open-call.js';

/** The longest one that etcd accepts. */
const ELECTION_TIMEOUT_MS_MAX = 50_000;

export class ElectionWatch {
  #stream: ClientDuplexStream<Buffer, Buffer> | null = null;

  /** For `NodeState`: until the member ends the stream, its election may take any time. */
  get electionTimeoutMs(): number {
    return this.#stream === null ? 0 : ELECTION_TIMEOUT_MS_MAX;
  }

  /** Call it while the member has a leader. Without one, it refuses the stream. */
  open(client: Client): void {
    if (this.#stream !== null) return;
    const metadata = new Metadata();
    metadata.set(HAS_LEADER, 'true');
    const { path } = METHODS.Watch;
    const stream = client.makeBidiStreamRequest<Buffer, Buffer>(
      path,
      passThrough,
      passThrough,
      metadata,
    );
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

/**
 * A client for the Observer service of a node (observe.proto). The dashboard uses it to follow the node's state, to
 * read its files, and to inject faults.
 */
import type { CallOptions, ClientReadableStream, Metadata, ServiceError } from '@grpc/grpc-js';
import type { TlsIdentity } from '../../tls/index.js';
import {
  ObserverClient,
  type InflictRequest,
  type ListFilesResponse,
  type NodeReport,
  type ReadFileRequest,
  type ReadFileResponse,
} from '#proto/generated/relevo/v1/observe.js';
import { metadataOf } from '../caller.js';
import { clientTlsOptions } from '../transport/client-tls.js';
import { openClient } from '../transport/open-client.js';

const TIMEOUT_MS = 5_000;

/**
 * A connection to one node. The caller must close it. Errors have the node's message, and its gRPC status as `cause`.
 */
export class NodeObserver {
  readonly #client: ObserverClient;
  readonly #token: string | undefined;

  /**
   * Without an `identity`, the connection is plaintext. While authentication is enabled, `token` must be the login of a
   * user with the role root.
   */
  constructor(address: string, identity: TlsIdentity | null, token?: string) {
    this.#token = token;
    this.#client = openClient(ObserverClient, address, clientTlsOptions(identity, address));
  }

  /**
   * Streams reports, the first with the complete state. With `logCells` 0, the node chooses how many log entries the
   * reports show.
   */
  observe(): ClientReadableStream<NodeReport> {
    return this.#client.observe({ logCells: 0 }, metadataOf({ token: this.#token }));
  }

  listFiles(): Promise<ListFilesResponse> {
    return this.#call((...rest) => this.#client.listFiles({}, ...rest));
  }

  readFile(request: ReadFileRequest): Promise<ReadFileResponse> {
    return this.#call((...rest) => this.#client.readFile(request, ...rest));
  }

  /** Injects a fault for `lastsMs`, or for one minute if that is 0. Resolves to descriptions of all active faults. */
  async inflict(fault: InflictRequest['fault'], lastsMs = 0): Promise<readonly string[]> {
    const { faults } = await this.#call<{ readonly faults: readonly string[] }>((...rest) =>
      this.#client.inflict({ fault, lastsMs }, ...rest),
    );
    return faults;
  }

  close(): void {
    this.#client.close();
  }

  /** Makes one call, with the login and the timeout. */
  #call<Answer>(
    send: (metadata: Metadata, options: CallOptions, done: Done<Answer>) => unknown,
  ): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + TIMEOUT_MS };
      send(metadataOf({ token: this.#token }), options, (error, answer) => {
        if (error === null) resolve(answer);
        else reject(new Error(error.details, { cause: error.code }));
      });
    });
  }
}

type Done<Answer> = (error: ServiceError | null, answer: Answer) => void;

/** A client for relevo.v1.Observer, which shows what a node is and does. */
import type { ClientReadableStream, ServiceError } from '@grpc/grpc-js';
import type { TlsIdentity } from '../../tls/index.js';
import {
  ObserverClient,
  type InflictRequest,
  type ListFilesResponse,
  type NodeReport,
  type ReadFileRequest,
  type ReadFileResponse,
} from '../../../proto/generated/relevo/v1/observe.js';
import { metadataOf } from '../login.js';
import { dialSecurity } from '../transport/security.js';
import { openClient } from '../transport/target.js';

const ASK_MS_MAX = 5_000;

/** A connection to one node. The caller must close it. Methods reject with the error message of the node. */
export class NodeObserver {
  readonly #client: ObserverClient;
  readonly #token: string | undefined;

  /** `identity` null: a plaintext connection. `token`: the login of a user with the role root; absent: none. */
  constructor(address: string, identity: TlsIdentity | null, token?: string) {
    this.#token = token;
    this.#client = openClient(ObserverClient, address, dialSecurity(identity, address));
  }

  observe(): ClientReadableStream<NodeReport> {
    return this.#client.observe({ logCells: 0 }, metadataOf({ token: this.#token }));
  }

  listFiles(): Promise<ListFilesResponse> {
    return answered((done) =>
      this.#client.listFiles({}, metadataOf({ token: this.#token }), deadline(), done),
    );
  }

  readFile(request: ReadFileRequest): Promise<ReadFileResponse> {
    return answered((done) =>
      this.#client.readFile(request, metadataOf({ token: this.#token }), deadline(), done),
    );
  }

  /** Injects a fault. Resolves to descriptions of all faults that are then active. */
  async inflict(fault: InflictRequest['fault'], lastsMs = 0): Promise<readonly string[]> {
    const request = { fault, lastsMs };
    const { faults } = await answered<{ readonly faults: readonly string[] }>((done) =>
      this.#client.inflict(request, metadataOf({ token: this.#token }), deadline(), done),
    );
    return faults;
  }

  close(): void {
    this.#client.close();
  }
}

type Done<Answer> = (error: ServiceError | null, answer: Answer) => void;

function answered<Answer>(ask: (done: Done<Answer>) => unknown): Promise<Answer> {
  return new Promise((resolve, reject) => {
    ask((error, answer) => {
      if (error === null) resolve(answer);
      else reject(new Error(error.details));
    });
  });
}

function deadline(): { readonly deadline: number } {
  return { deadline: Date.now() + ASK_MS_MAX };
}

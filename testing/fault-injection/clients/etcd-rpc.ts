/** Calls of etcd's v3 API over one connection. It uses only grpc-js and etcd's .proto files, and no code of Relevo. */
import {
  connectivityState,
  credentials,
  loadPackageDefinition,
  type Client as GrpcClient,
  type ServiceError,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../repository.js';

const PROTO = join(REPOSITORY, 'proto');

export interface Header {
  readonly member_id: string;
  readonly revision: string;
}

export interface KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly version: string;
  readonly mod_revision: string;
}

export interface RangeResponse {
  readonly header: Header;
  readonly kvs: readonly KeyValue[];
}

export interface Put {
  readonly prev_kv?: boolean;
  readonly key: Buffer;
  readonly value: Buffer;
}

export type Compare =
  | { readonly key: Buffer; readonly target: 'VERSION'; readonly version: number }
  | { readonly key: Buffer; readonly target: 'CREATE'; readonly create_revision: number }
  | { readonly key: Buffer; readonly target: 'VALUE'; readonly value: Buffer };

type Operation =
  | { readonly request_put: Put }
  | { readonly request_range: { readonly key: Buffer } };

export interface Requests {
  Range: { readonly key: Buffer; readonly range_end?: Buffer; readonly serializable: boolean };
  Put: Put;
  DeleteRange: { readonly key: Buffer; readonly prev_kv: boolean };
  Txn: {
    readonly compare: readonly Compare[];
    readonly success: readonly Operation[];
    readonly failure: readonly Operation[];
  };
  Status: Readonly<Record<string, never>>;
}

export interface Responses {
  Range: RangeResponse;
  Put: { readonly header: Header; readonly prev_kv: KeyValue | null };
  DeleteRange: {
    readonly header: Header;
    readonly deleted: string;
    readonly prev_kvs: readonly KeyValue[];
  };
  Txn: {
    readonly header: Header;
    readonly succeeded: boolean;
    readonly responses: readonly { readonly response_range?: RangeResponse }[];
  };
  Status: { readonly header: Header; readonly leader: string; readonly raftTerm: string };
}

type Done = (error: ServiceError | null, answer: unknown) => void;
type Method = (request: unknown, options: { readonly deadline: number }, done: Done) => void;
type Client = Readonly<Record<string, Method>> & Pick<GrpcClient, 'close' | 'getChannel'>;
type ClientClass = new (
  address: string,
  with_: ReturnType<typeof credentials.createInsecure>,
  options: object,
) => Client;

const OPTIONS = {
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 500,
  'grpc.max_receive_message_length': -1,
  'grpc.enable_retries': 0,
  // TLS does not allow an IP address as the name of a server.
  'grpc.ssl_target_name_override': 'localhost',
  // Each client has its own connection.
  'grpc.use_local_subchannel_pool': 1,
};

const { etcdserverpb } = loadPackageDefinition(
  loadSync('etcd/rpc.proto', {
    includeDirs: [PROTO],
    keepCase: true,
    longs: String,
    enums: String,
    defaults: true,
    oneofs: true,
  }),
) as unknown as { readonly etcdserverpb: Readonly<Record<'KV' | 'Maintenance', ClientClass>> };

export class EtcdRpc {
  readonly #kv: Client;
  readonly #maintenance: Client;

  /** `tlsDirectory`: the folder with the client's certificate. Without it, there is no TLS. */
  constructor(address: string, tlsDirectory?: string) {
    const read = (file: string): Buffer => readFileSync(join(tlsDirectory ?? '', file));
    const security =
      tlsDirectory === undefined
        ? credentials.createInsecure()
        : credentials.createSsl(read('client-ca.pem'), read('client.key'), read('client.pem'));
    this.#kv = new etcdserverpb.KV(address, security, OPTIONS);
    this.#maintenance = new etcdserverpb.Maintenance(address, security, OPTIONS);
  }

  /** If there is no connection, this also starts to make one. */
  isConnected(): boolean {
    return this.#kv.getChannel().getConnectivityState(true) === connectivityState.READY;
  }

  /** Rejects with grpc's `ServiceError`. */
  call<Name extends keyof Requests>(
    name: Name,
    request: Requests[Name],
    timeoutMs: number,
  ): Promise<Responses[Name]> {
    const client = name === 'Status' ? this.#maintenance : this.#kv;
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + timeoutMs };
      client[name]?.(request, options, (error, answer) => {
        if (error === null) resolve(answer as Responses[Name]);
        else reject(error);
      });
    });
  }

  close(): void {
    this.#kv.close();
    this.#maintenance.close();
  }
}

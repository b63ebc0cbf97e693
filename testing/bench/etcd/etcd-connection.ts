/**
 * Unary calls with encoded messages to a server with etcd's API. It uses grpc-js, so it shares no code with the
 * HTTP/2 of our servers.
 */
import { promisify } from 'node:util';
import { Client, connectivityState, credentials, Metadata } from '@grpc/grpc-js';
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';

/** Each client has a connection of its own, sends each call once, and leaves the limits on sizes to the server. */
const OPTIONS = {
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_http_proxy': 0,
  'grpc.enable_retries': 0,
  'grpc.max_receive_message_length': -1,
};

/** The call ended with a status other than 0. A lost connection has the status 14, UNAVAILABLE. */
export class StatusError extends Error {
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }
}

export class EtcdConnection {
  readonly #client: Client;

  private constructor(client: Client) {
    this.#client = client;
  }

  /** `address`: `host:port`. Rejects if the first attempt to connect fails. */
  static async open(address: string): Promise<EtcdConnection> {
    const client = new Client(address, credentials.createInsecure(), OPTIONS);
    const channel = client.getChannel();
    const untilStateLeaves = promisify(channel.watchConnectivityState.bind(channel));
    while (true) {
      const state = channel.getConnectivityState(true);
      if (state === connectivityState.READY) return new EtcdConnection(client);
      if (state === connectivityState.TRANSIENT_FAILURE) {
        client.close();
        throw new Error(`cannot connect to ${address}`);
      }
      await untilStateLeaves(state, Infinity);
    }
  }

  put(key: Uint8Array, value: Uint8Array): Promise<unknown> {
    return this.call(METHODS.Put.path, encode(METHODS.Put.request, { key, value }));
  }

  range(key: Uint8Array, serializable: boolean): Promise<unknown> {
    return this.call(METHODS.Range.path, encode(METHODS.Range.request, { key, serializable }));
  }

  /**
   * `path`: such as `/etcdserverpb.KV/Put`. `token`: the login of a user. Resolves with the encoded response;
   * rejects with a `StatusError`.
   */
  call(path: string, message: Uint8Array, token = ''): Promise<Buffer> {
    const metadata = new Metadata();
    if (token !== '') metadata.set('token', token);
    const same = (bytes: Buffer): Buffer => bytes;
    const request = Buffer.from(message);
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(path, same, same, request, metadata, (error, response) => {
        if (error === null) resolve(response ?? Buffer.alloc(0));
        else reject(new StatusError(error.code, error.details));
      });
    });
  }

  close(): void {
    this.#client.close();
  }
}

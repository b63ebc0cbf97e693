/** A client that uses etcd's API correctly. */
import type { ClientHttp2Session, OutgoingHttpHeaders } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { RelevoError } from '#library/index.js';
import { frame, openCall, openConnection, statusIn, type Origin } from '../grpc.js';
import type { Schema } from '../inputs/schema.js';
import { Violation } from './violation.js';

const RETRY_MS = 250;

/** The server answered with an error, or not at all. */
export class CallFailed extends Violation {
  /** `code`: the gRPC status; null if there was none. */
  constructor(
    method: string,
    readonly code: number | null,
    text: string,
  ) {
    super('not-served', `${method} of a normal client failed: ${text}`);
  }
}

/** A flood may cause the error `overloaded`, so this retries a call after it, for up to `patienceMs`. */
export async function retryIfOverloaded<Result>(
  call: () => Promise<Result>,
  patienceMs: number,
): Promise<Result> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isOverloaded(error) || performance.now() > deadline) throw error;
    }
    await pause(RETRY_MS);
  }
}

function isOverloaded(error: unknown): boolean {
  if (error instanceof RelevoError) return error.code === 'overloaded';
  return error instanceof CallFailed && error.message.includes('too many requests');
}

export class HonestClient {
  readonly #schema: Schema;
  readonly #connect: () => ClientHttp2Session;
  readonly #patienceMs: number;
  #connection: ClientHttp2Session | null = null;

  constructor(schema: Schema, port: number, origin: Origin, patienceMs: number) {
    this.#schema = schema;
    this.#connect = () => openConnection(port, origin);
    this.#patienceMs = patienceMs;
  }

  /**
   * Sends the request, and again only after `overloaded`. `name`: such as `KV/Put`. In the response, bytes are base64,
   * and 64-bit numbers are strings. Rejects with `CallFailed`.
   */
  call<Response = object>(
    name: string,
    request: object,
    token = '',
    metadata: OutgoingHttpHeaders = {},
  ): Promise<Response> {
    const send = () => this.#send<Response>(name, request, token, metadata);
    return retryIfOverloaded(send, this.#patienceMs);
  }

  close(): void {
    this.#connection?.destroy();
  }

  async #send<Response>(
    name: string,
    request: object,
    token: string,
    metadata: OutgoingHttpHeaders,
  ): Promise<Response> {
    const { path, request: requestType, response: responseType } = this.#schema.method(name);
    const body = Buffer.from(requestType.encode(requestType.fromObject(request)).finish());
    if (this.#connection?.closed !== false || this.#connection.destroyed) {
      this.#connection = this.#connect();
    }
    const connection = this.#connection;
    let timer: NodeJS.Timeout | undefined;
    const answer = await new Promise<Buffer>((resolve, reject) => {
      const fail = (code: number | null, text: string): void =>
        reject(new CallFailed(name, code, text));
      timer = setTimeout(fail, this.#patienceMs, null, `no answer in ${this.#patienceMs} ms`);
      let message: Buffer = Buffer.alloc(0);
      let status: ReturnType<typeof statusIn> = null;
      const headers = { ':path': path, ...(token !== '' && { token }), ...metadata };
      openCall(connection, headers, {
        message: (received) => (message = received),
        headers: (received) => (status = statusIn(received)),
        closed: () => {
          if (status?.code === 0) resolve(message);
          else fail(status?.code ?? null, status?.text ?? 'the connection was lost');
        },
      })?.end(frame(body));
    }).finally(() => clearTimeout(timer));
    const options = { longs: String, bytes: String, arrays: true };
    return responseType.toObject(responseType.decode(answer), options) as Response;
  }
}

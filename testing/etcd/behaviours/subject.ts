/**
 * The client that behaviours use. Messages are JSON with the field names of etcd's .proto files, and without
 * default values. Keys and values have one character for each byte (other bytes, such as the name of a lock,
 * are base64 in requests), revisions count from 1 at the start of the behaviour, and responses lack the ids and the
 * term of their header.
 */
import { once } from 'node:events';
import { Client, credentials, Metadata, type ClientDuplexStream } from '@grpc/grpc-js';
import { definitionOf } from '../connection.js';
import { fromWire, toWire } from '../json-form.js';
import type { Fields, Json } from '../program.js';

/** gRPC metadata, such as `{ token }` or `{ hasleader: 'true' }`. */
export type Headers = Readonly<Record<string, string>>;

interface Status {
  readonly code: number;
  readonly details: string;
}

const UNLIMITED = { 'grpc.max_receive_message_length': -1, 'grpc.max_send_message_length': -1 };

export class Subject {
  /** `host:port`. */
  readonly address: string;
  /** The server's revision is this much higher than that in the messages. */
  readonly base: number;
  readonly #client: Client;
  readonly #streams: Stream[] = [];

  constructor(address: string, base: number) {
    this.address = address;
    this.base = base;
    this.#client = new Client(address, credentials.createInsecure(), UNLIMITED);
  }

  /** `method`: such as `KV/Put` or `Lock/Lock`. Resolves with the response, or with `{ code, error }`. */
  async call(method: string, request: Fields = {}, headers: Headers = {}): Promise<Fields> {
    const message = definitionOf(method).requestSerialize(toWire(request, this.base) as object);
    return this.callEncoded(method, message, headers);
  }

  /** Like `call`, for bytes that no encoder would write. */
  async callEncoded(method: string, message: Buffer, headers: Headers = {}): Promise<Fields> {
    const response = await this.#unary(method, message, headers).catch(failure);
    return fromWire(response, this.base) as Fields;
  }

  /** Like `call`, but messages are as proto-loader has them, with ids and real revisions. Rejects on an error. */
  exact<Response>(method: string, request: object = {}, headers: Headers = {}): Promise<Response> {
    const message = definitionOf(method).requestSerialize(request);
    return this.#unary(method, message, headers) as Promise<Response>;
  }

  /** Returns the headers with which this user calls. Rejects if the login fails. */
  async login(name: string, password: string): Promise<Headers> {
    const { token } = await this.exact<{ token: string }>('Auth/Authenticate', { name, password });
    return { token };
  }

  /** Opens a call with a stream in one direction or in both. It is cancelled after the behaviour. */
  stream(method: string, headers: Headers = {}): Stream {
    const { path, requestSerialize, responseDeserialize } = definitionOf(method);
    const stream = new Stream(
      this.#client.makeBidiStreamRequest<Fields, Fields>(
        path,
        (request) => requestSerialize(toWire(request, this.base) as object),
        (bytes) => fromWire(responseDeserialize(bytes), this.base) as Fields,
        metadataOf(headers),
      ),
    );
    this.#streams.push(stream);
    return stream;
  }

  /**
   * An HTTP/1.1 request; with a body, a POST. A body in JSON is parsed, and loses its `header`s.
   * Revisions are the real ones.
   */
  async http(path: string, body?: string, init: RequestInit = {}): Promise<Fields> {
    const post = body === undefined ? {} : { method: 'POST', body };
    const response = await fetch(`http://${this.address}${path}`, { ...post, ...init });
    return { status: response.status, body: parsed(await response.text()) };
  }

  close(): void {
    for (const stream of this.#streams) stream.cancel();
    this.#client.close();
  }

  #unary(method: string, message: Buffer, headers: Headers): Promise<object> {
    const { path, responseDeserialize } = definitionOf(method);
    return new Promise((resolve, reject) => {
      const done = (error: Error | null, response?: object): void =>
        error === null ? resolve(response ?? {}) : reject(error);
      const unchanged = (bytes: Buffer): Buffer => bytes;
      const metadata = metadataOf(headers);
      this.#client.makeUnaryRequest(path, unchanged, responseDeserialize, message, metadata, done);
    });
  }
}

export class Stream {
  readonly #call: ClientDuplexStream<Fields, Fields>;
  readonly #responses: Fields[] = [];
  #status: Fields | null = null;

  constructor(call: ClientDuplexStream<Fields, Fields>) {
    this.#call = call;
    const changed = (): boolean => call.emit('changed');
    call.on('data', (response: Fields) => {
      this.#responses.push(response);
      changed();
    });
    call.on('error', (error: Error) => {
      this.#status = failure(error);
      changed();
    });
    call.on('end', () => {
      this.#status ??= { code: 0 };
      changed();
    });
  }

  send(...requests: readonly Fields[]): this {
    for (const request of requests) this.#call.write(request);
    return this;
  }

  /** No more requests follow. A method with one request needs this too. */
  end(): this {
    this.#call.end();
    return this;
  }

  /** The next response. After the last one: `{ code: 0 }`, or `{ code, error }`. */
  async next(): Promise<Fields> {
    for (;;) {
      const next = this.#responses.shift() ?? this.#status;
      if (next !== null) return next;
      await once(this.#call, 'changed').catch(() => undefined);
    }
  }

  async take(count: number): Promise<Fields[]> {
    const responses: Fields[] = [];
    while (responses.length < count) responses.push(await this.next());
    return responses;
  }

  cancel(): void {
    this.#call.cancel();
  }
}

function failure(error: unknown): Fields {
  const { code, details } = error as Status;
  return { code, error: details };
}

function metadataOf(headers: Headers): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
  return metadata;
}

function parsed(text: string): Json {
  try {
    return JSON.parse(text, (name, value: unknown) =>
      name === 'header' ? undefined : value,
    ) as Json;
  } catch {
    return text;
  }
}

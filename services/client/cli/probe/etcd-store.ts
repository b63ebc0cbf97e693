/**
 * Sends the requests of `relevo probe` as plain etcd calls, for a proxy in front of an etcd cluster. Nothing
 * deduplicates these calls, so a write that may have been applied is never retried.
 */
import { Client, status } from '@grpc/grpc-js';
import { METHODS, type NewRequest, type ResponseOf } from '../../../../core/api/methods.js';
import { decode, encode, type Rpc } from '../../../../core/protobuf/index.js';
import { metadataOf } from '../../../../runtime/rpc/caller.js';
import { clientTlsOptions } from '../../../../runtime/rpc/transport/client-tls.js';
import { openClient } from '../../../../runtime/rpc/transport/open-client.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import type { KeyState } from './core/events.js';
import { RelevoError, type User } from '../../index.js';
import { toKeyRange } from '../../library/requests.js';
import { loadIdentity } from '../../library/tls.js';
import type { Settings } from '../settings.js';
import type { CallLimits, ProbeStore } from './store.js';

type ProbeMethod = 'Put' | 'Range' | 'DeleteRange' | 'Authenticate';

/** After this time without a connection, the next endpoint is tried. */
const CONNECT_TIMEOUT_MS = 500;

/** These status codes mean that etcd did not carry out the request. */
const REFUSALS: ReadonlySet<status> = new Set([
  status.INVALID_ARGUMENT,
  status.FAILED_PRECONDITION,
  status.PERMISSION_DENIED,
  status.RESOURCE_EXHAUSTED,
  status.UNAUTHENTICATED,
]);

export class EtcdStore implements ProbeStore {
  readonly command = 'etcdctl';
  readonly #identity: TlsIdentity | null;
  /** One gRPC client for each endpoint. The first one is in use, and a failover moves it to the end. */
  readonly #clients: Client[];
  readonly #user: User | null;
  #token: string | undefined;

  constructor({ endpoints, tls, user }: Settings) {
    this.#identity = tls === null ? null : loadIdentity(tls);
    this.#clients = endpoints.map((address) =>
      openClient(Client, address, clientTlsOptions(this.#identity, address)),
    );
    this.#user = user;
  }

  async put(key: string, value: string, limits: CallLimits): Promise<void> {
    await this.#callWithLogin('Put', { key: Buffer.from(key), value: Buffer.from(value) }, limits);
  }

  async read(prefix: string, limits: CallLimits): Promise<ReadonlyMap<string, KeyState>> {
    const { kvs } = await this.#callWithLogin('Range', toKeyRange({ prefix }), limits);
    return new Map(
      kvs.map(({ key, value, version }) => [
        decodeText(key),
        { version, value: decodeText(value) },
      ]),
    );
  }

  async remove(prefix: string, limits: CallLimits): Promise<void> {
    await this.#callWithLogin('DeleteRange', toKeyRange({ prefix }), limits);
  }

  close(): void {
    for (const client of this.#clients) client.close();
    this.#identity?.close();
  }

  /** Logs in when etcd asks for it: at the first request, and when the token has expired. */
  async #callWithLogin<Name extends ProbeMethod>(
    method: Name,
    request: NewRequest<Name>,
    limits: CallLimits,
  ): Promise<ResponseOf<Name>> {
    const user = this.#user;
    try {
      return await this.#call(method, request, limits);
    } catch (error) {
      if (user === null || !needsLogin(error)) throw error;
    }
    await this.#logIn(user, limits);
    return this.#call(method, request, limits);
  }

  async #logIn(user: User, limits: CallLimits): Promise<void> {
    this.#token = undefined;
    try {
      this.#token = (await this.#call('Authenticate', user, limits)).token;
    } catch (error) {
      if (!(error instanceof RelevoError) || error.outcome !== 'unknown') throw error;
      // Only the outcome of the login is unknown. The request that needed the login was not carried out.
      throw new RelevoError(error.code, 'not-done', error.message);
    }
  }

  async #call<Name extends ProbeMethod>(
    name: Name,
    request: NewRequest<Name>,
    limits: CallLimits,
  ): Promise<ResponseOf<Name>> {
    const method: Rpc = METHODS[name];
    const { signal } = limits;
    const deadline = Date.now() + limits.timeoutMs;
    const client = await this.#connect(deadline, signal);
    const answer = await new Promise<Uint8Array>((resolve, reject) => {
      const cancel = (): void => call.cancel();
      const call = client.makeUnaryRequest(
        method.path,
        (bytes: Uint8Array) => Buffer.from(bytes),
        (bytes) => bytes,
        encode(method.request, request),
        metadataOf({ token: this.#token }),
        { deadline },
        (error, response) => {
          signal.removeEventListener('abort', cancel);
          if (error === null) resolve(response ?? new Uint8Array(0));
          else {
            const outcome = REFUSALS.has(error.code) ? 'refused' : 'unknown';
            if (outcome === 'unknown') this.#failOver();
            reject(new RelevoError(status[error.code], outcome, error.details));
          }
        },
      );
      signal.addEventListener('abort', cancel);
    });
    return decode(method.response, answer) as ResponseOf<Name>;
  }

  async #connect(deadline: number, signal: AbortSignal): Promise<Client> {
    while (Date.now() < deadline && !signal.aborted) {
      const [client] = this.#clients;
      if (client === undefined) break;
      const error = await new Promise((resolve) =>
        client.waitForReady(Date.now() + CONNECT_TIMEOUT_MS, resolve),
      );
      if (error === undefined) return client;
      this.#failOver();
    }
    throw new RelevoError('timeout', 'not-done', 'no proxy accepts a connection');
  }

  #failOver(): void {
    this.#clients.push(...this.#clients.splice(0, 1));
  }
}

/** Recognises the errors of etcd's package `rpctypes` that a new login can solve. */
function needsLogin(error: unknown): boolean {
  const loginErrors =
    /user name is empty|invalid auth token|auth store is old|revision in header is old/;
  return (
    error instanceof RelevoError && error.outcome === 'refused' && loginErrors.test(error.message)
  );
}

/** The decoder returns bytes as a string with one character per byte. This reads those bytes as UTF-8. */
const decodeText = (bytes: string): string => Buffer.from(bytes, 'latin1').toString();

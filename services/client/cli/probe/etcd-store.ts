/**
 * Sends the requests of `relevo probe` as plain etcd calls, because a proxy in front of an etcd cluster does not accept
 * the library's session. Without a session nothing deduplicates a retry, so a write that may have been applied is never
 * sent again.
 */
import { Client, status } from '@grpc/grpc-js';
import { METHODS, type NewRequest, type ResponseOf } from '../../../../core/api/methods.js';
import { decode, encode, type Rpc } from '../../../../core/protobuf/index.js';
import { metadataOf } from '../../../../runtime/rpc/login.js';
import { dialSecurity } from '../../../../runtime/rpc/transport/security.js';
import { openClient } from '../../../../runtime/rpc/transport/target.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import type { KeyState } from './core/events.js';
import { RelevoError, type User } from '../../index.js';
import { keysOf } from '../../library/requests.js';
import { identityOf } from '../../library/security.js';
import type { Settings } from '../settings.js';
import type { Limit, ProbeStore } from './store.js';

type Used = 'Put' | 'Range' | 'DeleteRange' | 'Authenticate';

/** After this time without a connection, the next endpoint is tried. */
const CONNECT_MS = 500;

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
  /** The endpoint in use comes first. */
  readonly #endpoints: Client[];
  readonly #user: User | null;
  #token: string | undefined;

  constructor({ endpoints, tls, user }: Settings) {
    this.#identity = tls === null ? null : identityOf(tls);
    this.#endpoints = endpoints.map((address) =>
      openClient(Client, address, dialSecurity(this.#identity, address)),
    );
    this.#user = user;
  }

  async put(key: string, value: string, limit: Limit): Promise<void> {
    await this.#asUser('Put', { key: Buffer.from(key), value: Buffer.from(value) }, limit);
  }

  async read(prefix: string, limit: Limit): Promise<ReadonlyMap<string, KeyState>> {
    const { kvs } = await this.#asUser('Range', keysOf({ prefix }), limit);
    return new Map(
      kvs.map(({ key, value, version }) => [textOf(key), { version, value: textOf(value) }]),
    );
  }

  async remove(prefix: string, limit: Limit): Promise<void> {
    await this.#asUser('DeleteRange', keysOf({ prefix }), limit);
  }

  close(): void {
    for (const endpoint of this.#endpoints) endpoint.close();
    this.#identity?.close();
  }

  /** Logs in when etcd asks for it: at the first request, and when the token has expired. */
  async #asUser<Name extends Used>(
    method: Name,
    request: NewRequest<Name>,
    limit: Limit,
  ): Promise<ResponseOf<Name>> {
    const user = this.#user;
    try {
      return await this.#call(method, request, limit);
    } catch (error) {
      if (user === null || !needsLogin(error)) throw error;
    }
    await this.#logIn(user, limit);
    return this.#call(method, request, limit);
  }

  async #logIn(user: User, limit: Limit): Promise<void> {
    this.#token = undefined;
    try {
      this.#token = (await this.#call('Authenticate', user, limit)).token;
    } catch (error) {
      if (!(error instanceof RelevoError) || error.outcome !== 'unknown') throw error;
      // The request that needed the login was certainly not carried out.
      throw new RelevoError(error.code, 'not-done', error.message);
    }
  }

  async #call<Name extends Used>(
    name: Name,
    request: NewRequest<Name>,
    limit: Limit,
  ): Promise<ResponseOf<Name>> {
    const method: Rpc = METHODS[name];
    const response = await this.#send(method.path, encode(method.request, request), limit);
    return decode(method.response, response) as ResponseOf<Name>;
  }

  async #send(path: string, request: Uint8Array, limit: Limit): Promise<Uint8Array> {
    const { signal } = limit;
    const deadline = Date.now() + limit.timeoutMs;
    const endpoint = await this.#connected(deadline, signal);
    return new Promise((resolve, reject) => {
      const cancel = (): void => call.cancel();
      const call = endpoint.makeUnaryRequest(
        path,
        (bytes: Uint8Array) => Buffer.from(bytes),
        (bytes) => bytes,
        request,
        metadataOf({ token: this.#token }),
        { deadline },
        (error, response) => {
          signal.removeEventListener('abort', cancel);
          if (error === null) resolve(response ?? new Uint8Array(0));
          else {
            const outcome = REFUSALS.has(error.code) ? 'refused' : 'unknown';
            if (outcome === 'unknown') this.#useNext();
            reject(new RelevoError(status[error.code], outcome, error.details));
          }
        },
      );
      signal.addEventListener('abort', cancel);
    });
  }

  async #connected(deadline: number, signal: AbortSignal): Promise<Client> {
    while (Date.now() < deadline && !signal.aborted) {
      const [endpoint] = this.#endpoints;
      if (endpoint === undefined) break;
      const error = await new Promise((resolve) =>
        endpoint.waitForReady(Date.now() + CONNECT_MS, resolve),
      );
      if (error === undefined) return endpoint;
      this.#useNext();
    }
    throw new RelevoError('timeout', 'not-done', 'no proxy accepts a connection');
  }

  #useNext(): void {
    this.#endpoints.push(...this.#endpoints.splice(0, 1));
  }
}

/** Recognises the errors of etcd's package `rpctypes` that a new login can solve. */
function needsLogin(error: unknown): boolean {
  const texts = /user name is empty|invalid auth token|auth store is old|revision in header is old/;
  return error instanceof RelevoError && error.outcome === 'refused' && texts.test(error.message);
}

const textOf = (bytes: string): string => Buffer.from(bytes, 'latin1').toString();

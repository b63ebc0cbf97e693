/** The library's API: typed calls on top of `Calls`. */
import { RequestKind } from '../../core/call/frames.js';
import { Calls, DEFAULT_CALL, type CallSettings, type MessageReader } from './calls.js';
import { parseEndpoints } from './endpoints.js';
import {
  encodeDelete,
  encodeGet,
  encodePut,
  encodeRange,
  encodeTxn,
  isReadOnly,
} from './operations.js';
import {
  deleteResult,
  getPair,
  getResult,
  parseRequestId,
  putResult,
  rangePart,
  rangeResult,
  txnResult,
  type Done,
} from './results.js';
import { RelevoError } from './error.js';
import { AuthCalls } from './auth.js';
import { readHistory } from './history.js';
import { LeaseCalls } from './leases.js';
import { Login } from './login.js';
import { identityFor } from './security.js';
import { ONCE, SESSION_DEFAULTS } from './core/session-types.js';
import { networkTransport, type Transport } from './transport.js';
import { Watch } from './watch.js';
import type {
  Auth,
  Changes,
  ConnectOptions,
  Consistency,
  Data,
  DeleteOptions,
  DeleteResult,
  GetResult,
  HistoryOptions,
  KeyHistory,
  KeySelector,
  Leases,
  Pair,
  Peer,
  PutOptions,
  PutResult,
  RangeOptions,
  RangeResult,
  ReadOptions,
  RelevoClient,
  Txn,
  TxnOptions,
  TxnResult,
  WatchOptions,
  WriteOptions,
} from './types.js';

const CLOSE_MS = 5_000;
const ONE_KEY = Object.freeze({});

export class Relevo implements RelevoClient {
  readonly lease: Leases;
  readonly auth: Auth;
  readonly #calls: Calls;

  private constructor(calls: Calls) {
    this.#calls = calls;
    this.lease = new LeaseCalls(calls, writeSettings);
    this.auth = new AuthCalls(calls);
  }

  /**
   * Connects to one of the endpoints, which are proxies or nodes: `host:port`, or only a port for this machine. Several
   * are given as a list, or separated by commas. The first one is tried first. When a connection breaks, the next one
   * is tried. Rejects with a `RelevoError`, with a `TypeError` for a wrong endpoint, or with a `TlsProblem` for a wrong
   * file.
   */
  static async connect(
    endpoints: string | readonly string[],
    options: ConnectOptions = {},
  ): Promise<Relevo> {
    const parsed = parseEndpoints(endpoints);
    const identity = identityFor(parsed, options);
    const { name = 'relevo client', clusterId = '' } = options;
    return Relevo.over(networkTransport(name, clusterId, identity), parsed, options);
  }

  /**
   * The same over another transport. `endpoints` are the addresses that it dials. `token`: a login that exists already.
   *
   * @internal
   */
  static async over(
    transport: Transport,
    endpoints: readonly string[],
    options: Pick<ConnectOptions, 'timeoutMs' | 'signal' | 'user'> & {
      readonly token?: string | undefined;
    } = {},
  ): Promise<Relevo> {
    const timeoutMs = options.timeoutMs ?? SESSION_DEFAULTS.timeoutMs;
    const calls = new Calls(endpoints, transport, timeoutMs);
    await calls.connect(timeoutMs, options.signal);
    const { token } = options;
    if (token !== undefined) calls.login = { token, with: (send) => send(token, null) };
    if (options.user !== undefined) {
      const login = new Login(options.user, calls);
      try {
        await login.renew();
      } catch (error) {
        calls.abort();
        throw error;
      }
      calls.login = login;
    }
    return new Relevo(calls);
  }

  get peer(): Peer | null {
    return this.#calls.peer;
  }

  get token(): string | undefined {
    return this.#calls.login?.token;
  }

  put(key: Data, value: Data, options: PutOptions = {}): Promise<PutResult> {
    const { ttl, lease, returnPrevious, keepLease } = options;
    if (ttl !== undefined) return this.#putFor(ttl, key, value, options);
    return this.#call(
      RequestKind.write,
      () => encodePut(key, value, lease, returnPrevious, keepLease),
      () => writeSettings(options),
      putResult,
    );
  }

  get(key: Data, options: ReadOptions = {}): Promise<Pair | null> {
    return this.#get(key, options, getPair);
  }

  getWithMeta(key: Data, options: ReadOptions = {}): Promise<GetResult> {
    return this.#get(key, options, getResult);
  }

  range(selector: KeySelector, options: RangeOptions = {}): Promise<RangeResult> {
    const { onPart } = options;
    return this.#call(
      readKind(options.consistency),
      () => encodeRange(selector, options, options.revision),
      () => rangeSettings(options),
      onPart === undefined ? rangeResult : (done) => lastPart(done, onPart),
    );
  }

  delete(selector: Data | KeySelector, options: DeleteOptions = {}): Promise<DeleteResult> {
    const keys = isData(selector) ? { key: selector } : selector;
    return this.#call(
      RequestKind.write,
      () => encodeDelete(keys, options.returnPrevious),
      () => writeSettings(options),
      deleteResult,
    );
  }

  txn(txn: Txn, options: TxnOptions = {}): Promise<TxnResult> {
    const readOnly = isReadOnly(txn);
    return this.#call(
      readOnly ? readKind(options.consistency) : RequestKind.write,
      () => encodeTxn(txn),
      () => (readOnly ? readSettings(options) : writeSettings(options)),
      txnResult,
    );
  }

  watch(selector: Data | KeySelector, options: WatchOptions = {}): AsyncIterableIterator<Changes> {
    return new Watch(this.#calls, isData(selector) ? { key: selector } : selector, options);
  }

  history(key: Data, options: HistoryOptions = {}): Promise<KeyHistory> {
    const { timeoutMs, signal } = options;
    const settings = {
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(signal === undefined ? {} : { signal }),
    };
    return readHistory(this.#calls, key, () => this.getWithMeta(key, settings), options);
  }

  close(timeoutMs: number = CLOSE_MS): Promise<void> {
    return this.#calls.close(timeoutMs);
  }

  async #putFor(ttl: number, key: Data, value: Data, options: PutOptions): Promise<PutResult> {
    const { ttl: _, requestId, lease: named, keepLease, ...rest } = options;
    if (requestId !== undefined || named !== undefined || keepLease === true) {
      throw new TypeError(
        'a put with a ttl gets a new lease; leave out lease, keepLease and requestId',
      );
    }
    const { lease } = await this.lease.grant(ttl, rest);
    try {
      return { ...(await this.put(key, value, { ...rest, lease })), lease };
    } catch (error) {
      // If the outcome is unknown, the key may exist, and should live as long as it was meant to.
      const isDone = error instanceof RelevoError && error.outcome === 'unknown';
      if (!isDone) this.lease.revoke(lease).catch(() => undefined);
      throw error;
    }
  }

  #get<Result>(key: Data, options: ReadOptions, read: (done: Done) => Result): Promise<Result> {
    const { revision = 0 } = options;
    return this.#call(
      readKind(options.consistency),
      () => (revision === 0 ? encodeGet(key) : encodeRange({ key }, ONE_KEY, revision)),
      () => readSettings(options),
      read,
    );
  }

  /**
   * Creates one promise per call; an `async` function would create three. Exceptions become rejections all the same.
   */
  #call<Result>(
    kind: number,
    encode: () => Uint8Array,
    settings: () => CallSettings,
    read: (done: Done) => Result | Promise<Result>,
  ): Promise<Result> {
    try {
      // If `read` returns a promise, the caller's promise waits for it.
      return this.#calls.call(kind, encode(), settings(), read as (done: Done) => Result);
    } catch (error) {
      return Promise.reject(error instanceof Error ? error : new Error(String(error)));
    }
  }
}

function writeSettings({ timeoutMs, signal, requestId, once }: WriteOptions): CallSettings {
  if ((timeoutMs ?? signal ?? requestId ?? once) === undefined) return DEFAULT_CALL;
  const id = requestId === undefined ? null : parseRequestId(requestId);
  return {
    timeoutMs: timeoutMs ?? 0,
    minRevision: 0,
    requestId: once === true ? ONCE : id,
    signal,
  };
}

function readSettings({
  timeoutMs,
  signal,
  minRevision,
}: Pick<ReadOptions, 'timeoutMs' | 'signal' | 'minRevision'>): CallSettings {
  if ((timeoutMs ?? signal ?? minRevision) === undefined) return DEFAULT_CALL;
  return { timeoutMs: timeoutMs ?? 0, minRevision: minRevision ?? 0, requestId: null, signal };
}

function rangeSettings(options: RangeOptions): CallSettings {
  const { onPart } = options;
  if (onPart === undefined) return readSettings(options);
  const onMessage: MessageReader = (payload, isFirst) => onPart(rangePart(payload, isFirst));
  return { ...readSettings(options), onMessage };
}

/** The last pairs also go to `take`. */
async function lastPart(
  done: Done,
  take: NonNullable<RangeOptions['onPart']>,
): Promise<RangeResult> {
  await take(rangePart(done.payload, done.messages.length === 0));
  return { ...rangeResult({ ...done, messages: [] }), pairs: [] };
}

function readKind(consistency: Consistency | undefined): number {
  return consistency === 'stale' ? RequestKind.staleRead : RequestKind.read;
}

function isData(selector: Data | KeySelector): selector is Data {
  return typeof selector === 'string' || selector instanceof Uint8Array;
}

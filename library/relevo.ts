/**
 * `Relevo` is the class with which programs use a cluster. Each method builds a request of etcd's API, sends it with
 * `callMethod`, and converts the response. Retries and failover happen in a lower layer, in `session/session.ts`.
 */
import { performance } from 'node:perf_hooks';
import type { Encodable } from '#core/protobuf/index.js';
import { RangeResponse, type RequestOp } from '#proto/generated/messages.js';
import { AuthCalls, type Auth } from './auth.js';
import { asOneCall, callAndConvert, callMethod, callWithPairs } from './call-method.js';
import { Calls, type FallbackOptions, type MessageReader } from './calls.js';
import { ClusterCalls } from './cluster.js';
import { loadProcessConfig, toClientOptions } from './configuration.js';
import { checkArguments } from './argument-checks.js';
import { SESSION_DEFAULTS } from './session/session-types.js';
import { timeoutUntil } from './durations.js';
import { parseEndpoints } from './endpoints.js';
import { readHistory } from './history.js';
import { Keyspace } from './keyspace.js';
import { LeaseCalls, type Leases } from './leases.js';
import { Login, loginWithToken } from './login.js';
import { Namespace } from './namespace.js';
import { ClientLocks } from './client-locks.js';
import {
  copyData,
  toWireBytes,
  deleteRequest,
  putRequest,
  rangeRequest,
  toSelector,
  txnRequest,
} from './requests.js';
import {
  collectPairs,
  toTxnResult,
  decodeResponse,
  toDeleteResult,
  firstPair,
  decodeFirstPair,
  toPutResult,
  toPutResultWithPrevious,
  toRangePart,
} from './results.js';
import { readStamps } from './revisions.js';
import { chooseIdentity } from './tls.js';
import {
  CLIENT_OPTIONS,
  CLOSE_SIGNATURES,
  CONNECT_SIGNATURES,
  KEYS_SIGNATURES,
} from './signatures.js';
import { networkTransport, onlyLoopback, rejectingTransport, type Transport } from './transport.js';
import type {
  CallOptions,
  ClientOptions,
  Compare,
  ConnectOptions,
  Data,
  DeleteOptions,
  DeleteResult,
  GetResult,
  HistoryOptions,
  KeyHistory,
  Keys,
  KeySelector,
  Pair,
  Peer,
  PutOptions,
  PutResult,
  RangeOptions,
  RangeResult,
  ReadOptions,
  RevisionKey,
  RevisionStamps,
  Txn,
  TxnOptions,
  TxnResult,
  Value,
  Watcher,
  WatchOptions,
  WriteOptions,
} from './types.js';
import { notOwnerError, Updates } from './updates.js';
import { Watch } from './watch.js';

const CLOSE_TIMEOUT_MS = 5_000;

/** The public members of `Relevo`, for a function that takes any client. */
export type RelevoClient = Pick<Relevo, keyof Relevo>;

/**
 * A client of one cluster. Calls that are in flight at the same time have no guaranteed order: await a call before you
 * start the next one.
 *
 * A `ttl` is in seconds, and a name that ends with `Ms` is in milliseconds. By default, a call times out after 30 s, a
 * read is linearizable, and a write is applied once, also during a failover.
 *
 * Methods reject with a `TypeError` for an invalid argument, or with a {@link RelevoError}, which lists the codes that
 * every call can get. Each method names its further codes.
 *
 * @example
 * ```ts
 * import { Relevo } from 'relevo';
 *
 * const relevo = new Relevo('127.0.0.1:2379');
 * await relevo.put('greeting', 'hello');
 * await relevo.close();
 * ```
 */
export class Relevo extends Keyspace implements Keys, AsyncDisposable {
  static {
    checkArguments(this, CONNECT_SIGNATURES);
    checkArguments(this.prototype, KEYS_SIGNATURES);
    checkArguments(this.prototype, CLOSE_SIGNATURES);
  }

  /** Grants, renews and revokes leases. */
  readonly lease: Leases;
  /** Manages users, roles and permissions. */
  readonly auth: Auth;
  /** @internal */
  readonly cluster: ClusterCalls;
  /** @internal */
  readonly updates: Updates;
  /** @internal */
  readonly locks: ClientLocks;
  readonly #calls: Calls;
  readonly #login: Login | null;
  /** The running calls of `history`. They need new watches, so `close` must wait for them before it drains. */
  readonly #histories = new Set<Promise<unknown>>();

  /**
   * Creates a client, which needs no server yet. It connects and logs in at its first call. If that fails, only the
   * waiting calls fail, and the next call tries again. From its first call until `close`, it keeps the process alive.
   *
   * The endpoints are proxies or nodes: `host[:port]`, a URL, or only a port for this machine. The default port is
   * 2379. Several endpoints are given as a list, or separated by commas. The first endpoint is tried first. When a
   * connection breaks, the next endpoint is tried. An endpoint that is `undefined` fails each call, but not the
   * constructor, so that a program can be built without its environment variables.
   *
   * While no proxy serves, the client uses a node, and then returns to a proxy. It learns the nodes from the proxy,
   * also if it makes no call for a second. To start during such an outage, list the nodes after the proxies.
   *
   * @throws `plaintext` if an endpoint needs TLS. A `TypeError` for an invalid argument. An `Error` with the name
   * `TlsProblem` for an invalid TLS file.
   * @example
   * ```ts
   * import { Relevo } from 'relevo';
   *
   * export const relevo = new Relevo(['https://proxy-1:2379', 'https://proxy-2:2379'], {
   *   tls: { directory: 'certs/clients/app' },
   *   user: { name: 'app', password: process.env['APP_PASSWORD'] ?? '' },
   * });
   * ```
   */
  constructor(
    endpoints: string | undefined | readonly (string | undefined)[],
    options?: ClientOptions,
  );
  /** @internal */
  constructor(endpoints: readonly string[], options: ClientOptions, transport: Transport);
  constructor(
    endpoints: string | undefined | readonly (string | undefined)[],
    options: ClientOptions = {},
    givenTransport?: Transport,
  ) {
    super();
    const problem = CLIENT_OPTIONS(options);
    if (problem !== null) throw new TypeError(`new Relevo(endpoints, options): options${problem}`);
    const { addresses, transport } = givenTransport
      ? { addresses: [...(endpoints as readonly string[])], transport: givenTransport }
      : prepareNetwork(endpoints, options);
    const { timeoutMs = SESSION_DEFAULTS.timeoutMs, user } = options;
    const calls = new Calls(addresses, transport, timeoutMs, options);
    this.#login = user === undefined ? null : new Login(user, calls);
    if (this.#login !== null) calls.useLogin(this.#login);
    this.#calls = calls;
    this.lease = new LeaseCalls(calls);
    this.auth = new AuthCalls(calls);
    this.cluster = new ClusterCalls(calls);
    this.updates = new Updates(calls);
    this.locks = new ClientLocks(calls);
  }

  /**
   * Like `new Relevo`, but connects and logs in at once, for a program that should fail early. If that fails, it leaves
   * nothing open.
   *
   * @throws `timeout` if the connection and the login together take longer than `timeoutMs` (default 30,000).
   * `wrong-cluster` if all endpoints reject this client. `login-failed` for a wrong user or password. It can also fail
   * like the constructor.
   * @example
   * ```ts
   * import { Relevo } from 'relevo';
   *
   * const relevo = await Relevo.connect('127.0.0.1:2379', { timeoutMs: 5_000 });
   * ```
   */
  static async connect(
    endpoints: string | readonly string[],
    options: ConnectOptions = {},
  ): Promise<Relevo> {
    // Unlike the constructor, this throws for an undefined endpoint.
    parseEndpoints(endpoints);
    const { signal, ...clientOptions } = options;
    return new Relevo(endpoints, clientOptions).#connect(signal);
  }

  /**
   * Like `new Relevo`, with the endpoints, certificates, login and timeout that the command `relevo` would use. They
   * come from [its variables](../docs/settings.md), such as `RELEVO_ENDPOINTS`, `TLS_DIR` and `RELEVO_USER`,
   * from `.env`, or from the cluster that runs in the working directory. `options` win over them.
   *
   * @throws An `Error` with the name `ConfigError` that names each wrong variable. `connection-lost` if no endpoints
   * are set, and the cluster of the working directory is stopped. It can also fail like the constructor.
   * @example
   * ```ts
   * import { Relevo } from 'relevo';
   *
   * export const relevo = Relevo.fromEnv({ name: 'shop' });
   * ```
   */
  static fromEnv(options: ClientOptions = {}): Relevo {
    const config = loadProcessConfig();
    const given = Object.entries(options).filter(([, value]) => value !== undefined);
    return new Relevo(config.endpoints, {
      ...toClientOptions(config),
      ...Object.fromEntries(given),
    });
  }

  /**
   * Like `connect`, over another transport, which dials `endpoints`. `options.token` reuses an existing login.
   *
   * @internal
   */
  static async over(
    transport: Transport,
    endpoints: readonly string[],
    options: Pick<ConnectOptions, 'timeoutMs' | 'signal' | 'user' | keyof FallbackOptions> & {
      readonly token?: string | undefined;
    } = {},
  ): Promise<Relevo> {
    const { timeoutMs, user, token, signal, proxyOnly, nodes, knownAddresses } = options;
    const relevo = new Relevo(
      endpoints,
      { timeoutMs, user, proxyOnly, nodes, knownAddresses },
      transport,
    );
    if (token !== undefined && user === undefined)
      relevo.#calls.useLogin(loginWithToken(token, relevo.#calls));
    return relevo.#connect(signal);
  }

  async #connect(signal: AbortSignal | undefined): Promise<this> {
    const endsAt = performance.now() + this.#calls.timeoutMs;
    try {
      await this.#calls.connect(signal);
      await this.#login?.renew({ timeoutMs: timeoutUntil(endsAt), signal });
      return this;
    } catch (error) {
      this.#calls.abort();
      throw error;
    }
  }

  /**
   * The proxy or node that this client is connected to, or null while there is no connection. While the client has no
   * proxy and uses a node instead, `peer.nodeId` is not 0.
   */
  get peer(): Peer | null {
    return this.#calls.peer;
  }

  /** The current auth token, with which other programs can call as the same user. It is undefined before a login. */
  get token(): string | undefined {
    return this.#calls.login?.token;
  }

  /**
   * Writes one key. The key becomes permanent, unless you give `ttl` (in seconds), `lease` or `keepLease`.
   *
   * @throws `too-large` if the request exceeds the setting `MAX_REQUEST_BYTES` (default 1.5 MiB). `no-space` if the
   * store is full. `lease-not-found` if `lease` has ended. `lease-ttl-too-large` for a `ttl` above 9 billion seconds.
   * `key-not-found` for `keepLease` on a missing key. `not-owner` if the option `lock` is no longer held.
   * @example
   * ```ts
   * await relevo.put('greeting', 'hello');
   * await relevo.put('session/7', 'ada', { ttl: 1800 }); // expires in 30 minutes
   * ```
   */
  put(key: Data, value: Value, options: PutOptions = {}): Promise<PutResult> {
    try {
      if (options.ttl !== undefined) return this.#putWithTtl(copyData(key), value, options);
      const request = putRequest(key, value, options);
      if (options.lock !== undefined) {
        const put = this.#writeIf(options.lock.isOwner, { requestPut: request }, options);
        return put.then(({ step, ...rest }) =>
          toPutResultWithPrevious({ ...rest, response: step?.responsePut ?? {} }),
        );
      }
      return options.returnPrevious === true
        ? callWithPairs(this.#calls, 'Put', request, options).then(toPutResultWithPrevious)
        : callAndConvert(this.#calls, 'Put', request, options, toPutResult);
    } catch (error) {
      return rejectWith(error);
    }
  }

  async #putWithTtl(key: Data, value: Value, options: PutOptions): Promise<PutResult> {
    if (options.returnPrevious !== true)
      return (await this.updates.modify(key, { value }, options)).written;
    const shared = asOneCall(this.#calls, { timeoutMs: options.timeoutMs, signal: options.signal });
    const { written } = await this.updates.modify(key, { value }, { ...options, ...shared });
    // The write has succeeded, so a failure to read the previous pair must not fail the call.
    return this.get(key, { ...shared, revision: written.revision - 1 }).then(
      (previous) => (previous === null ? written : { ...written, previous }),
      () => ({ ...written, pairsOmitted: true }),
    );
  }

  /** Sends a put or a delete in a transaction. `step` is its response. Rejects with `not-owner` if the lock is lost. */
  async #writeIf(isOwner: Compare, write: Encodable<RequestOp<Uint8Array>>, options: WriteOptions) {
    const request = { ...txnRequest({ compares: [isOwner] }), success: [write] };
    const result = await callWithPairs(this.#calls, 'Txn', request, options);
    if (!result.response.succeeded) throw notOwnerError();
    return { ...result, step: result.response.responses[0] };
  }

  /**
   * Reads one key. Resolves with null if it does not exist. By default, the read sees every write that was acknowledged
   * before it.
   *
   * @throws `revision-compacted` or `revision-in-future` if the option `revision` is outside the history.
   * @example
   * ```ts
   * const pair = await relevo.get('greeting');
   * console.log(pair?.text ?? 'not set');
   * ```
   */
  get(key: Data, options: ReadOptions = {}): Promise<Pair | null> {
    try {
      const request = { key: toWireBytes(key), revision: options.revision };
      return callAndConvert(this.#calls, 'Range', request, options, decodeFirstPair);
    } catch (error) {
      return rejectWith(error);
    }
  }

  /**
   * Like `get`, but also returns the revision of the store and the node that answered.
   *
   * @throws The errors of {@link Relevo.get | get}.
   * @example
   * ```ts
   * const { pair, revision, servedBy } = await relevo.getWithMeta('greeting');
   * ```
   */
  async getWithMeta(key: Data, options: ReadOptions = {}): Promise<GetResult> {
    const request = { key: toWireBytes(key), revision: options.revision };
    const { response, metadata } = await callMethod(this.#calls, 'Range', request, options);
    const { revision, servedBy, linearizable } = metadata;
    return { revision, servedBy, linearizable, pair: firstPair(response) };
  }

  /**
   * Lists the keys with a prefix or in a range, with their values, all at one revision. By default, there is no limit,
   * and the keys come in the order of their bytes. With `limit`, `more` says whether keys are left.
   * [This loop](../docs/clients.md#a-long-list-in-pages) reads them in pages.
   *
   * @throws `revision-compacted` or `revision-in-future` if the option `revision` is outside the history.
   * @example
   * ```ts
   * const { pairs, more } = await relevo.range({ prefix: 'shop/' }, { limit: 100 });
   * for (const pair of pairs) console.log(pair.keyText, pair.text);
   * if (more) console.log('and more');
   * ```
   */
  async range(selector: KeySelector, options: RangeOptions = {}): Promise<RangeResult> {
    const { onPart } = options;
    const onMessage: MessageReader = (message, isFirst) =>
      onPart?.(toRangePart(decodeResponse(RangeResponse, message), isFirst));
    const { response, metadata, messages } = await callMethod(
      this.#calls,
      'Range',
      rangeRequest(selector, options),
      options,
      onPart && { onMessage },
    );
    // The final response holds the last part. That is also the first part if no message came before it.
    await onPart?.(toRangePart(response, messages.length === 0));
    const pairs = onPart === undefined ? collectPairs(messages, response) : [];
    const { revision, servedBy, linearizable } = metadata;
    return { revision, servedBy, linearizable, pairs, more: response.more, count: response.count };
  }

  /**
   * Deletes one key, or all selected keys in one revision. A missing key is no error: `deleted` is then 0. If a key
   * comes from a user, write `{ key }`, which accepts a slash at its end.
   *
   * @throws `not-owner` if the option `lock` is no longer held. A `TypeError` for an empty prefix: to delete all keys,
   * use `{ all: true }`. A `TypeError` for a string that ends with a slash: write `{ prefix }` or `{ key }`.
   * @example
   * ```ts
   * await relevo.delete('greeting');
   * const { deleted } = await relevo.delete({ prefix: 'shop/' });
   * ```
   */
  async delete(selector: Data | KeySelector, options: DeleteOptions = {}): Promise<DeleteResult> {
    const request = deleteRequest(toSelector(selector), options);
    if (options.lock !== undefined) {
      const { step, metadata } = await this.#writeIf(
        options.lock.isOwner,
        { requestDeleteRange: request },
        options,
      );
      return {
        ...metadata,
        ...toDeleteResult(step?.responseDeleteRange ?? { deleted: 0, prevKvs: [] }),
      };
    }
    const { response, metadata } = await callWithPairs(
      this.#calls,
      'DeleteRange',
      request,
      options,
    );
    return { ...metadata, ...toDeleteResult(response) };
  }

  /**
   * Runs a transaction atomically. A transaction without writes is sent as a read. A compare that does not hold is no
   * error: `failure` runs, and `succeeded` is false.
   *
   * @throws `too-many-operations` if a list exceeds the setting `MAX_TXN_OPS` (default 128). `duplicate-key` if a
   * branch puts a key twice, or puts and deletes it. Its operations can also fail like {@link put} and {@link range}.
   * @example
   * ```ts
   * const { succeeded } = await relevo.txn({
   *   compares: [{ key: 'inbox/1', target: 'value', result: 'equal', value: 'hello' }],
   *   success: [
   *     { kind: 'delete', key: 'inbox/1' },
   *     { kind: 'put', key: 'archive/1', value: 'hello' },
   *   ],
   * });
   * ```
   */
  async txn(txn: Txn, options: TxnOptions = {}): Promise<TxnResult> {
    const { response, metadata } = await callWithPairs(
      this.#calls,
      'Txn',
      txnRequest(txn),
      options,
    );
    return { ...metadata, ...toTxnResult(response) };
  }

  /**
   * Streams the changes of the selected keys, by default from the next revision on. The watch waits through an outage,
   * and resumes after a failover, so each change comes once and in order. It ends with `break`, with its signal, or
   * when the client closes.
   *
   * @throws The loop throws `revision-compacted` if `from` is too old, or if you read more slowly than old revisions
   * are removed. It throws `cluster-replaced` after a restore, and `timeout` if the client has never connected. The
   * call itself throws a `TypeError` for a string that ends with a slash: write `{ prefix }` or `{ key }`.
   * @example
   * ```ts
   * for await (const { changes } of relevo.watch({ prefix: 'jobs/' })) {
   *   for (const change of changes) console.log(change.kind, change.keyText, change.text);
   * }
   * ```
   */
  watch(selector: Data | KeySelector, options: WatchOptions = {}): Watcher {
    return new Watch(this.#calls, toSelector(selector), options);
  }

  /**
   * Reads the changes of one key that are not compacted yet. By default, it returns the newest 1,000, and takes at most
   * 30 s, even if the client has a longer timeout.
   *
   * @throws Only the {@link RelevoError | errors of every call}.
   * @example
   * ```ts
   * const { changes } = await relevo.history('greeting', { limit: 10 });
   * for (const change of changes) console.log(change.revision, change.kind, change.text);
   * ```
   */
  history(key: Data, options: HistoryOptions = {}): Promise<KeyHistory> {
    const copy = copyData(key);
    const readCurrent = (limits: CallOptions) => this.getWithMeta(copy, limits);
    const history: Promise<KeyHistory> = readHistory(
      this.#calls,
      copy,
      readCurrent,
      options,
    ).finally(() => this.#histories.delete(history));
    this.#histories.add(history);
    return history;
  }

  /**
   * Reads when these revisions were written, and by whom.
   *
   * @throws `unimplemented` in front of etcd.
   * @example
   * ```ts
   * const { changes } = await relevo.history('greeting');
   * const { stamps } = await relevo.describeRevisions(changes);
   * for (const { revision, time, user } of stamps) console.log(revision, time, user);
   * ```
   */
  describeRevisions(
    revisions: readonly RevisionKey[],
    options: CallOptions = {},
  ): Promise<RevisionStamps> {
    return readStamps(this.#calls, revisions, options);
  }

  /**
   * Finds the revision that was the newest at this time, by the leader's clock.
   *
   * @throws `revision-compacted` if the history does not go back that far. `unimplemented` in front of etcd.
   * @example
   * ```ts
   * const revision = await relevo.revisionAt(new Date(Date.now() - 60_000));
   * const aMinuteAgo = await relevo.get('greeting', { revision });
   * ```
   */
  async revisionAt(time: Date, options: CallOptions = {}): Promise<number> {
    const request = { timeMs: time.getTime() };
    return (await callMethod(this.#calls, 'FindRevision', request, options)).response.revision;
  }

  /**
   * Returns a view of the keys with this prefix. It shares this connection, and is not a security boundary.
   *
   * @throws A `TypeError` for an empty prefix.
   * @example
   * ```ts
   * const shop = relevo.namespace('shop/');
   * await shop.put('tea', 3); // writes shop/tea
   * ```
   */
  namespace(prefix: Data): Namespace {
    return new Namespace(this, prefix);
  }

  /**
   * Ends the watches and the waits for locks at once, and aborts `lock.signal` of each lock. Then it waits for the
   * functions of `lock`, which may still make calls, and for the calls and updates that have begun. Only then does it
   * release the locks and leaderships, and close the connection. Keep-alives continue until then, and leases from
   * `lease.grant` stay. A range with `onPart` does not delay the release, but may finish before the connection closes.
   *
   * Closing takes at most `timeoutMs` (default 5,000; `Infinity` for no limit). A lock that is not released by then
   * expires after its time to live. If `close` is called several times, the latest deadline applies to all callers.
   * Later calls of other methods reject with `closed`, unless a function of `lock`, an update or `history` still runs.
   *
   * @throws Only a `TypeError` for an invalid `timeoutMs`.
   * @example
   * ```ts
   * process.once('SIGTERM', () => void relevo.close(10_000));
   * ```
   */
  close(timeoutMs: number = CLOSE_TIMEOUT_MS): Promise<void> {
    const { runningWork, release } = this.locks.close();
    const pending = () => [...this.updates.pending, ...this.#histories];
    const isIdle = runningWork.length + pending().length === 0;
    // A function may begin more updates.
    const work = isIdle
      ? null
      : Promise.allSettled(runningWork).then(() => Promise.allSettled(pending()));
    return this.#calls.lifeCycle.close(timeoutMs, release, work);
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Checks the endpoints and loads the TLS files, but opens no connection. */
function prepareNetwork(endpoints: unknown, options: ClientOptions) {
  if ([endpoints].flat().includes(undefined)) {
    const text =
      "an endpoint of this client is undefined; give new Relevo an address, such as '127.0.0.1:2379'";
    return { addresses: ['undefined'], transport: rejectingTransport(text) };
  }

  const { addresses, scheme } = parseEndpoints(endpoints);
  if (scheme === 'http' && options.tls !== undefined) {
    throw new TypeError(
      'the option tls cannot be used with an endpoint with http://; write https://',
    );
  }
  const tlsOptions = scheme === 'https' ? { tls: options.tls ?? {} } : options;
  const identity = chooseIdentity(addresses, tlsOptions);
  const { name = 'relevo client', clusterId = '' } = options;
  const transport = networkTransport(name, clusterId, identity);
  const mayLeaveMachine = identity !== null || options.plaintext === true;
  return { addresses, transport: mayLeaveMachine ? transport : onlyLoopback(transport) };
}

/** `put` and `get` are not `async`, to save allocations, so they must turn exceptions into rejections. */
const rejectWith = (error: unknown): Promise<never> =>
  Promise.reject(error instanceof Error ? error : new Error(String(error)));

/**
 * The interfaces around a handler of the API. The two transports, gRPC and the JSON gateway, give a handler an
 * `ApiCall`. The two back ends, Relevo's nodes and etcd, give a handler a `Cluster`. So each handler is written only
 * once. All messages are encoded.
 */
import type { Method, MethodName, METHODS } from '#core/api/methods.js';
import type { KnownCaller } from '#runtime/rpc/caller.js';
import type { EncodedMessage } from '#runtime/rpc/transport/encoded-message.js';
import type { CallSettings, CancelSignal, OpenWatch, WatchListener } from '#library/index.js';
import type { Headers, PageOptions } from '../../api/machine.js';

/**
 * The context of one call. A handler may copy the context with another deadline or signal, for a request of its own.
 */
export interface ApiCall {
  readonly caller: KnownCaller;
  /** The deadline as a Unix time in milliseconds, or Infinity if there is none. */
  readonly deadline: number;
  /**
   * The signal aborts at the end of every call, also after a complete response. The signal takes any number of
   * listeners.
   */
  readonly signal: CancelSignal;
  /** The metadata `relevo-request-id`, with which a client makes the retry of a write safe, or null. */
  readonly requestId: CallSettings['requestId'];
  /** Whether the call has the metadata `hasleader: true` (cut-off-calls.ts). */
  readonly requiresLeader?: boolean;
  /** The unchecked metadata `client-api-version`, which etcd's Go client sends. */
  readonly apiVersion?: unknown;
  /** The unchecked `host:port` that a gRPC client has dialled. */
  readonly authority?: string;
  /** True if the proxy makes this call for a request that already has its place in the fair queue. */
  readonly isAdmitted?: boolean;
  /** The options of the page, if the call reads one page of a long range from etcd. */
  readonly page?: PageOptions;
}

export interface Responses {
  /** Returns false if the output buffer is full: wait for `drained`. Does nothing after the call has ended. */
  write(response: EncodedMessage): boolean;
  /** Resolves when there is room again, or when the call has ended. */
  drained(): Promise<void>;
}

/** A handler throws or rejects with a `RelevoError` (errors.ts), or a `MalformedMessage` for an invalid request. */
export type UnaryHandler = (request: Uint8Array, call: ApiCall) => Promise<EncodedMessage>;

/** The stream ends when the promise settles. */
export type ServerStreamHandler = (
  request: Uint8Array,
  call: ApiCall,
  responses: Responses,
) => Promise<void>;

/**
 * The client is slowed down while the handler takes no request. `requests` ends when the client has sent its last
 * request, or when the call ends. The transport lets other clients run between the requests of a large packet.
 */
export type DuplexHandler = (
  requests: AsyncIterable<Uint8Array>,
  call: ApiCall,
  responses: Responses,
) => Promise<void>;

/** A handler of any of the three kinds. A unary call has no `responses`. */
export type AnyHandler = (
  input: Uint8Array | AsyncIterable<Uint8Array>,
  call: ApiCall,
  responses?: Responses,
) => Promise<unknown>;

/** The kind of handler that a method needs. */
type HandlerOf<Name extends MethodName> = (typeof METHODS)[Name] extends {
  readonly requestStream: true;
}
  ? DuplexHandler
  : (typeof METHODS)[Name] extends { readonly responseStream: true }
    ? ServerStreamHandler
    : UnaryHandler;

export type Handlers<Names extends MethodName> = { readonly [Name in Names]: HandlerOf<Name> };

/** What both back ends offer to handlers. */
export interface Cluster extends Headers {
  /** Whether the back end knows the methods of extensions.proto. */
  readonly hasExtensions: boolean;
  /**
   * Sends one request through the router, and resolves with the whole response, including its header. Throws, or
   * rejects with, a `RelevoError` or a `MalformedMessage`. Leaves no listener on the signal.
   */
  send(method: Method, request: Uint8Array, call: ApiCall): Promise<Uint8Array>;
  /** Works like `send`, but may leave a large response in parts, which saves a copy on its way to the client. */
  answer?(method: Method, request: Uint8Array, call: ApiCall): Promise<EncodedMessage>;
  /**
   * Begins one watch, from a WatchRequest with a `createRequest`. The messages and the result are WatchResponses,
   * as envelope.proto describes them for REQUEST_KIND_WATCH. Throws a `RelevoError` if the client may not watch
   * these keys. The caller must acknowledge each message.
   */
  watch(
    request: Uint8Array,
    caller: KnownCaller,
    listener: WatchListener,
    position?: Uint8Array,
  ): OpenWatch;
  /** Reads the names of the active alarms for the health checks, without a login. Rejects with a RelevoError. */
  alarms(isLinearizable: boolean, call: ApiCall): Promise<readonly string[]>;
}

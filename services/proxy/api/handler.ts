/**
 * What the handlers of the API see. gRPC and the JSON gateway are two adapters in front of this, and Relevo's nodes and an
 * etcd cluster are two back ends behind it. All messages are encoded.
 */
import type { Method, MethodName, METHODS } from '../../../core/api/methods.js';
import type { ResponseHeader } from '../../../proto/generated/messages.js';
import type { KnownCaller } from '../../../runtime/rpc/caller.js';
import type { EncodedMessage } from '../../../runtime/rpc/transport/encoded-message.js';
import type { MessageReader } from '../../client/library/calls.js';
import type { CallSettings, CancelSignal, OpenWatch } from '../../client/index.js';

/** The caller and the time limit of a call. `{ ...call, signal }` is a call for the same client with another end. */
export interface ApiCall {
  readonly caller: KnownCaller;
  /** In the time of `Date.now()`; Infinity: none. */
  readonly deadline: number;
  /** Aborted at the end of every call, also after a complete response. It takes any number of listeners. */
  readonly signal: CancelSignal;
  /** From the metadata `relevo-request-id`; null: there is none. Only a write that goes to the back end as it is can have one. */
  readonly requestId: CallSettings['requestId'];
  /** From the metadata `hasleader` (cut-off-calls.ts). */
  readonly requiresLeader?: boolean;
  /** From gRPC's metadata `client-api-version`, unchecked. */
  readonly apiVersion?: unknown;
}

/** The responses of a stream. */
export interface Responses {
  /** Returns false if the client should read before more is written. After the end of the call it does nothing. */
  write(response: Uint8Array): boolean;
  /** Resolves when there is room again, or when the call has ended. */
  drained(): Promise<void>;
}

/** A handler fails by throwing or rejecting with a `RelevoError` (errors.ts), or with a `MalformedMessage` for the request. */
export type UnaryHandler = (request: Uint8Array, call: ApiCall) => Promise<EncodedMessage>;

/** The stream ends when the promise settles. */
export type ServerStreamHandler = (
  request: Uint8Array,
  call: ApiCall,
  responses: Responses,
) => Promise<void>;

/**
 * The client is slowed down while the handler takes no request. `requests` ends when the client has sent its last one, or when
 * the call ends. The adapter lets other clients run between the requests of a large packet.
 */
export type DuplexHandler = (
  requests: AsyncIterable<Uint8Array>,
  call: ApiCall,
  responses: Responses,
) => Promise<void>;

export type HandlerOf<Name extends MethodName> = (typeof METHODS)[Name] extends {
  readonly requestStream: true;
}
  ? DuplexHandler
  : (typeof METHODS)[Name] extends { readonly responseStream: true }
    ? ServerStreamHandler
    : UnaryHandler;

export type Handlers<Names extends MethodName> = { readonly [Name in Names]: HandlerOf<Name> };

/** What both back ends offer to handlers. */
export interface Cluster {
  /** It knows the methods of extensions.proto. */
  readonly hasExtensions: boolean;
  /**
   * Sends one request of a method that has a route. Resolves with the whole response, as the client may get it: with a complete
   * header. Throws, or rejects with, a `RelevoError` or a `MalformedMessage`. It leaves no listener on the signal.
   */
  send(method: Method, request: Uint8Array, call: ApiCall): Promise<Uint8Array>;
  /** The same for a response that goes to a client. It may be in parts. Absent: `send` does this too. */
  answer?(method: Method, request: Uint8Array, call: ApiCall): Promise<EncodedMessage>;
  /**
   * Begins one watch. `request`: a WatchRequest with a `createRequest`. The messages and the result are WatchResponses, as
   * session.proto describes them for REQUEST_KIND_WATCH. Throws a `RelevoError` if the client may not watch these keys.
   */
  watch(
    request: Uint8Array,
    caller: KnownCaller,
    signal: CancelSignal,
    onMessage: MessageReader,
    position?: Uint8Array,
  ): OpenWatch;
  /** For a response that the proxy makes itself. */
  header(revision: number): ResponseHeader;
  /** See `Headers`. */
  readonly highestRevision: number;
  /** The newest revision that this proxy knows. */
  readonly revision: number;
}

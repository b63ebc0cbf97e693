/**
 * Opens an envelope stream: one gRPC call that carries batches of requests and replies.
 * The client library opens a stream to a proxy or node, and a proxy opens a stream to each node.
 * In the handshake, the caller sends a `Greeting` and the server a `Welcome`.
 */
import { status } from '@grpc/grpc-js';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import type { TlsIdentity } from '../../tls/index.js';
import type { Greeting, Welcome } from '#proto/generated/relevo/v1/envelope.js';
import { REQUEST_BYTES_DEFAULT } from '#core/api/sizes.js';
import { protocolProblem } from '#core/identity/versions.js';
import { GREETING_TIMEOUT_MS, messageBytesMaxFor } from '../transport/channel-options.js';
import { streamEnd, type StreamEnd } from '../transport/stream-end.js';
import type { HostNames } from '../transport/host-names.js';
import type { MessageStream } from '../transport/message-stream.js';
import { dialStream } from '../transport/dial-stream.js';
import { clientTlsOptions } from '../transport/client-tls.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import {
  decodeReplies,
  encodeGreeting,
  encodeRequests,
  requestBytes,
  type RepliesMessage,
} from './codec.js';
import {
  type NodeState,
  Outcome,
  type Reply,
  type Request,
  failure,
  countedRequestBytes,
} from '#core/envelope/frames.js';

export const ENVELOPE_PATH = '/relevo.v1.Envelopes/Connect';

/** An upper bound for the fields of a request that `countedRequestBytes` does not count. */
const ENVELOPE_BYTES_MAX = 4 * 1024;

/** Events in the order in which they happened: `connecting` and `connected` come first, `lost` last. */
export interface EnvelopeStreamEvents {
  /** The server has completed a step of the handshake. */
  connecting?(): void;
  connected(welcome: Welcome): void;
  /** The origin or the nodes of the server's cluster have changed. Only clients get this. */
  updated?(welcome: Welcome): void;
  /** Reports the end of the stream once, but not after `close()`. To reconnect, call `dialEnvelopeStream` again. */
  lost(reason: StreamEnd): void;
  /** Payloads are views of one received message. Copy what you keep. */
  replies(replies: Reply[]): void;
  /** A slow transfer in either direction has advanced, which shows that the server is alive. */
  receiving?(): void;
  /** The node's state. Nodes send it only to proxies. */
  state(state: NodeState): void;
}

export interface DialOptions {
  /**
   * The timeout for each step of the handshake. Pass the same object to each attempt, so that a slow server gets more
   * time.
   */
  readonly timeout?: ConnectTimeout;
  /** Opens the stream. The default uses grpc-js, and a proxy passes `dialFastStream` instead. */
  readonly dial?: typeof dialStream;
  /** The TLS identity of this side. Without an identity, the connection is plaintext. */
  readonly identity?: TlsIdentity | null;
  /** The default is the DNS resolver that this process shares. */
  readonly names?: HostNames | undefined;
}

/** Requests may be sent at once, before `connected`. */
export type DialedEnvelopeStream = MessageStream<Request>;

/** Makes one attempt to connect to `address` (`host:port`). Never throws: `lost` reports errors, in a later turn. */
export function dialEnvelopeStream(
  address: string,
  greeting: Greeting,
  events: EnvelopeStreamEvents,
  options: DialOptions = {},
): DialedEnvelopeStream {
  const {
    timeout = new ConnectTimeout(GREETING_TIMEOUT_MS),
    identity = null,
    dial = dialStream,
    names,
  } = options;
  const tls = clientTlsOptions(identity, address);
  let requestBytesMax = REQUEST_BYTES_DEFAULT;
  const fits = (request: Request): boolean =>
    countedRequestBytes(request) + ENVELOPE_BYTES_MAX <= messageBytesMaxFor(requestBytesMax);
  /**
   * Answers oversized requests locally with an error, because the server would end the whole stream. Returns the other
   * requests.
   */
  const refuseTooLarge = (requests: readonly Request[]): readonly Request[] => {
    if (requests.every(fits)) return requests;
    const refused = requests.filter((request) => !fits(request));
    setImmediate(() => {
      if (!stream.isOver)
        events.replies(refused.map((request) => tooLargeReply(request, requestBytesMax)));
    });
    return requests.filter(fits);
  };
  const receive = (message: Buffer): void => {
    let decoded: RepliesMessage;
    try {
      decoded = decodeReplies(message);
    } catch (error) {
      if (!(error instanceof MalformedMessage)) throw error;
      const details = `a message of ${message.length} bytes from it is malformed: ${error.message}`;
      stream.lose({ code: status.INTERNAL, details });
      return;
    }
    const { welcome, state, replies } = decoded;
    if (welcome !== null && !stream.isGreeted) {
      const problem = protocolProblem(welcome.name, welcome, 'this side');
      if (problem !== null) {
        stream.lose({ code: status.FAILED_PRECONDITION, details: problem });
        return;
      }
      // A proxy has no node id, and sends 0.
      stream.greeted(welcome.nodeId === 0 ? 'proxy' : 'node', welcome.name);
      requestBytesMax = welcome.requestBytesMax ?? requestBytesMax;
      events.connected(welcome);
    } else if (welcome !== null) events.updated?.(welcome);
    // Each event handler may close the stream.
    if (state !== null && !stream.isOver) events.state(state);
    if (replies.length > 0 && !stream.isOver) events.replies(replies);
  };
  const stream: DialedEnvelopeStream = dial(
    { address, path: ENVELOPE_PATH, tls, names, timeout },
    {
      encode: (requests, push) => encodeRequests(refuseTooLarge(requests), push),
      connecting: () => events.connecting?.(),
      received: receive,
      receiving: () => events.receiving?.(),
      ended: (reason) => events.lost(streamEnd(address, reason)),
    },
  );
  // `takesSameData` allows the server to send a payload only once if consecutive replies share it.
  stream.push(encodeGreeting({ ...greeting, takesSameData: true }));
  return stream;
}

function tooLargeReply(request: Request, requestBytesMax: number): Reply {
  const message = `the request has ${requestBytes(request)} bytes, more than MAX_REQUEST_BYTES ${requestBytesMax}; split it`;
  return failure(request.id, Outcome.refused, 'too-large', message);
}

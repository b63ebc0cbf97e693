/**
 * The Envelopes service of a node or a proxy. An envelope stream is one gRPC call that carries batches of requests and
 * replies. This file checks the caller's `Greeting`, decodes its requests, and ends a stream that breaks a limit.
 * `ClientStreams` adds the admission and back-pressure on top of it.
 */
import { status } from '@grpc/grpc-js';
import { type Greeting, PeerKind, type Welcome } from '#proto/generated/relevo/v1/envelope.js';
import { PROGRAM, protocolProblem } from '#core/identity/versions.js';
import { callerOf, certificateUser, type KnownCaller } from '../caller.js';
import { GREETING_TIMEOUT_MS } from '../transport/channel-options.js';
import type { MessageStream } from '../transport/message-stream.js';
import {
  abortCall,
  answerStream,
  type IncomingCall,
  streamService,
  whenBroken,
} from '../server/answer-stream.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import {
  decodeRequests,
  encodeReplies,
  encodeSharedReplies,
  encodeWelcome,
  type RequestsMessage,
} from './codec.js';
import { matchesCluster } from '#core/identity/cluster-id.js';
import { countsTowardRequestsMax, type Reply, type Request } from '#core/envelope/frames.js';
import { ENVELOPE_PATH } from './dial.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import type { GrpcServer } from '../server/grpc-server.js';
import { reserveFor } from '../limits/port-memory.js';

/** The stream of one caller. Ending the stream causes the handler's `closed` event. */
export type EnvelopeConnection = MessageStream<Reply>;

export interface EnvelopeHandler {
  /** Returns the answer to a new caller's greeting. The server adds its release and protocol version. */
  welcome(): Omit<Welcome, 'protocol' | 'release'>;
  /** With this, the greeting of a client is refused. */
  readonly servesOnlyProxies?: boolean | undefined;
  /** Reports a caller that was rejected because of its greeting, so that the process can log it. */
  readonly refused?: ((address: string, message: string) => void) | undefined;
  opened(connection: EnvelopeConnection, caller: KnownCaller): void;
  /** Returns the limit for the frames in one message. Decoding stops at this limit, and the stream ends. */
  framesMax?(connection: EnvelopeConnection): number;
  /** The stream was ended because its caller broke the protocol. */
  onViolation?(connection: EnvelopeConnection, reason: string): void;
  /** Payloads are views of one received message, which has `bytes` bytes. Copy what you keep. */
  requests(connection: EnvelopeConnection, requests: Request[], bytes: number): void;
  /** Called once for each opened connection. Replies sent after this are ignored. */
  closed(connection: EnvelopeConnection): void;
}

/** An error quotes at most this many characters of the caller's cluster id. */
const QUOTED_LENGTH_MAX = 80;

export function serveEnvelopeStream(
  server: GrpcServer,
  handler: EnvelopeHandler,
  greetingTimeoutMs = GREETING_TIMEOUT_MS,
): void {
  server.addService(streamService(ENVELOPE_PATH), {
    connect: (call: IncomingCall) =>
      serveCall(call, handler, server.requestLimits.memory, greetingTimeoutMs),
  });
}

function serveCall(
  call: IncomingCall,
  handler: EnvelopeHandler,
  memory: ClientMemory,
  greetingTimeoutMs: number,
): void {
  /**
   * The limit for requests in flight, and therefore also for the requests in one message.
   * The handshake sets this limit.
   */
  let requestsMax = 0;
  let encode: typeof encodeSharedReplies = encodeReplies;
  let unread = reserveFor(memory, call.getPeer(), 'responses', (reason) => {
    if (call.cancelled) return;
    const details = `${connection.pendingBytes} bytes of replies were left unread; ${reason}`;
    // The error waits behind the replies that the transport has already taken. Only a reset of the stream frees those
    // replies.
    unread = reserveFor(memory, connection.address, 'responses', () => abortCall(call));
    connection.dropUnsent();
    connection.end({ code: status.RESOURCE_EXHAUSTED, details });
    countUnread();
  });
  const countUnread = (): void => unread.resize(connection.pendingBytes);
  const connection: EnvelopeConnection = answerStream(call, greetingTimeoutMs, {
    encode: (replies, push) => {
      encode(replies, push);
      countUnread();
    },
    sent: countUnread,
    received: (message) => {
      const decoded = decodeOrEnd(connection, message, handler);
      if (decoded === null) return;
      const { greeting, requests } = decoded;
      if (!connection.isGreeted) {
        const welcome = acceptGreeting(
          connection,
          greeting,
          handler,
          certificateUser(call.metadata),
        );
        if (welcome === null) return;
        ({ requestsMax } = welcome);
        // The caller accepts that a payload which consecutive replies share is sent only once.
        if (greeting?.takesSameData === true) encode = encodeSharedReplies;
        handler.opened(connection, callerOf(call));
      }
      const problem = checkRequestCount(requests, requestsMax);
      if (problem !== null) {
        connection.end({ code: status.RESOURCE_EXHAUSTED, details: problem });
        handler.onViolation?.(connection, problem);
      } else if (requests.length > 0) handler.requests(connection, requests, message.length);
    },
    ended: () => {
      if (connection.isGreeted) handler.closed(connection);
    },
  });
  whenBroken(call, () => unread.release());
}

/** Decodes a message. If the message is malformed, ends the connection and returns null. */
function decodeOrEnd(
  connection: EnvelopeConnection,
  message: Buffer,
  handler: EnvelopeHandler,
): RequestsMessage | null {
  try {
    return decodeRequests(message, handler.framesMax?.(connection));
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
    connection.end({
      code: status.INVALID_ARGUMENT,
      details:
        `an envelope stream message of ${message.length} bytes is malformed: ${error.message}; ` +
        'send EnvelopeRequests as in relevo/v1/envelope.proto',
    });
    handler.onViolation?.(connection, `an envelope stream message is malformed: ${error.message}`);
    return null;
  }
}

/** Returns an error message if one message has more requests than may be in flight, and otherwise null. */
function checkRequestCount(requests: readonly Request[], requestsMax: number): string | null {
  if (requests.length <= requestsMax) return null;
  const count = requests.filter(({ kind }) => countsTowardRequestsMax(kind)).length;
  if (count <= requestsMax) return null;
  return (
    `an envelope stream message has ${count} requests, and this connection may have ${requestsMax} in ` +
    'flight (Welcome, requests_max); wait for replies before sending more'
  );
}

/**
 * Verifies and answers the greeting. If the greeting is refused, ends the connection and returns null. `tlsUser` is the
 * user in a client's TLS certificate, and is undefined for nodes, proxies and plaintext connections.
 */
function acceptGreeting(
  connection: EnvelopeConnection,
  greeting: Greeting | null,
  handler: EnvelopeHandler,
  tlsUser: string | undefined,
): Welcome | null {
  const refuse = (code: status, details: string): null => {
    handler.refused?.(connection.address, details);
    connection.end({ code, details });
    return null;
  };
  if (greeting === null) {
    const text = "an envelope stream's first message has to carry a greeting";
    return refuse(status.INVALID_ARGUMENT, `${text} (relevo/v1/envelope.proto, Greeting)`);
  }
  const isProxy = greeting.kind === PeerKind.PEER_KIND_PROXY;
  if (isProxy && tlsUser !== undefined) {
    const text = 'a caller that connects as a client cannot be a proxy';
    return refuse(status.PERMISSION_DENIED, `${text}; give the proxy TLS_DIR or PEER_CERT_FILE`);
  }
  const offered = handler.welcome();
  const problem =
    protocolProblem('the caller', greeting, offered.name) ?? checkCluster(greeting, offered);
  if (problem !== null) return refuse(status.FAILED_PRECONDITION, problem);
  if (!isProxy && handler.servesOnlyProxies === true) {
    const text = `${offered.name} has DIRECT_CLIENTS=false`;
    return refuse(status.FAILED_PRECONDITION, `${text}; connect to a proxy`);
  }
  const welcome: Welcome = { ...offered, ...PROGRAM };
  connection.greeted(isProxy ? 'proxy' : 'client', greeting.name);
  connection.push(encodeWelcome(welcome));
  return welcome;
}

function checkCluster(
  { clusterId }: Greeting,
  ours: Pick<Welcome, 'name' | 'clusterId'>,
): string | null {
  if (matchesCluster(ours.clusterId, clusterId)) return null;
  return (
    `you expect cluster ${clusterId.slice(0, QUOTED_LENGTH_MAX)}, but ${ours.name} belongs to cluster ${ours.clusterId}; ` +
    'check the address and CLUSTER_NAME'
  );
}

/**
 * The Session service of a node or a proxy. A session stream is one gRPC call that carries batches of requests and
 * replies. This file checks the caller's `Greeting`, decodes its requests, and ends a stream that breaks a limit.
 * `ClientStreams` adds back-pressure on top of it.
 */
import { type Server, status } from '@grpc/grpc-js';
import {
  type Greeting,
  PeerKind,
  type Welcome,
} from '../../../proto/generated/relevo/v1/session.js';
import {
  commonProtocol,
  PROGRAM,
  protocolProblem,
  type Versions,
} from '../../../core/session/versions.js';
import { callerOf, certificateUser, type KnownCaller } from '../caller.js';
import { GREETING_TIMEOUT_MS } from '../transport/channel-options.js';
import type { MessageStream } from '../transport/message-stream.js';
import {
  answerStream,
  type IncomingCall,
  streamService,
  whenBroken,
} from '../server/answer-stream.js';
import { MalformedMessage } from '../../../core/protobuf/index.js';
import {
  decodeRequests,
  encodeReplies,
  encodeSharedReplies,
  encodeWelcome,
  type RequestsMessage,
} from './codec.js';
import { matchesCluster } from '../../../core/session/cluster-id.js';
import { countsTowardRequestsMax, type Reply, type Request } from '../../../core/session/frames.js';
import { SESSION_PATH } from './dial.js';

/** The stream of one caller. Ending it causes the handler's `closed` event. */
export type SessionConnection = MessageStream<Reply>;

export interface SessionHandler {
  /** The protocol versions to offer. The default is those of this release. */
  readonly versions?: Versions | undefined;
  /** Returns the answer to a new caller's greeting. The server adds the protocol version that both sides speak. */
  welcome(): Omit<Welcome, 'protocol' | 'release'>;
  /** Reports a caller that was rejected because of its greeting, so that the process can log it. */
  readonly refused?: ((address: string, message: string) => void) | undefined;
  opened(connection: SessionConnection, caller: KnownCaller): void;
  /** Payloads are views of one received message. Copy what you keep. */
  requests(connection: SessionConnection, requests: Request[]): void;
  /** Called once for each opened connection. Replies sent after this are ignored. */
  closed(connection: SessionConnection): void;
}

export interface ServeLimits {
  /** Pending bytes are replies that the caller has not read yet. A connection with more of them is ended. */
  readonly pendingBytesMax: number;
  /** The limit for the pending bytes of all connections together. Above it, the connection with the most is ended. */
  readonly allPendingBytesMax: number;
  readonly greetingTimeoutMs: number;
}

const DEFAULT_LIMITS: ServeLimits = {
  pendingBytesMax: 64 * 1024 * 1024,
  allPendingBytesMax: 256 * 1024 * 1024,
  greetingTimeoutMs: GREETING_TIMEOUT_MS,
};

/** The total is checked only when one connection has more pending bytes than this. */
const TOTAL_CHECK_BYTES_MIN = 1024 * 1024;
/** An error quotes at most this many characters of the caller's cluster id. */
const QUOTED_LENGTH_MAX = 80;

export function serveSession(
  server: Server,
  handler: SessionHandler,
  overrides: Partial<ServeLimits> = {},
): void {
  const limits = { ...DEFAULT_LIMITS, ...overrides };
  const connections = new Set<SessionConnection>();
  const checkTotal = (): void => enforceTotalLimit(connections, limits.allPendingBytesMax);
  server.addService(streamService(SESSION_PATH), {
    connect(call: IncomingCall): void {
      const connection = serveCall(call, handler, limits, checkTotal);
      connections.add(connection);
      whenBroken(call, () => connections.delete(connection));
    },
  });
}

/** Ends the connection with the most pending bytes, if all connections together have more than `bytesMax`. */
function enforceTotalLimit(connections: ReadonlySet<SessionConnection>, bytesMax: number): void {
  let totalBytes = 0;
  let slowest: SessionConnection | null = null;
  for (const connection of connections) {
    const { pendingBytes } = connection;
    totalBytes += pendingBytes;
    if (!connection.isOver && pendingBytes > (slowest?.pendingBytes ?? 0)) slowest = connection;
  }
  if (totalBytes <= bytesMax || slowest === null) return;
  endSlowReader(slowest, `all connections together, ${totalBytes} of ${bytesMax}`);
}

/** Ends a connection that does not read its replies. `limitText` names the exceeded limit in the error text. */
function endSlowReader(connection: SessionConnection, limitText: string): void {
  const pending = connection.pendingBytes;
  // Drop the pending replies, or else the error would wait behind them.
  connection.drop();
  connection.end({
    code: status.RESOURCE_EXHAUSTED,
    details:
      `${pending} bytes of replies were left unread, over ${limitText}; ` +
      'read replies as they come, or ask for less at a time',
  });
}

/** Serves one call. It calls `checkTotal` when the caller has many pending bytes. */
function serveCall(
  call: IncomingCall,
  handler: SessionHandler,
  { greetingTimeoutMs, pendingBytesMax }: ServeLimits,
  checkTotal: () => void,
): SessionConnection {
  /** The limit for requests in flight, and so also for those in one message. It is set by the handshake. */
  let requestsMax = 0;
  let encode: typeof encodeSharedReplies = encodeReplies;
  /** The largest message so far. It is added to the limit, so that a single large reply does not end the connection. */
  let largestMessageBytes = 0;
  const connection: SessionConnection = answerStream(call, greetingTimeoutMs, {
    encode: (replies, push) => {
      encode(replies, (message) => {
        largestMessageBytes = Math.max(largestMessageBytes, message.length);
        push(message);
      });
      const { pendingBytes } = connection;
      if (pendingBytes > pendingBytesMax + largestMessageBytes) {
        endSlowReader(connection, `the limit of ${pendingBytesMax}`);
      } else if (pendingBytes > TOTAL_CHECK_BYTES_MIN) checkTotal();
    },
    received: (message) => {
      const decoded = decodeOrEnd(connection, message);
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
      if (problem !== null) connection.end({ code: status.RESOURCE_EXHAUSTED, details: problem });
      else if (requests.length > 0) handler.requests(connection, requests);
    },
    ended: () => {
      if (connection.isGreeted) handler.closed(connection);
    },
  });
  return connection;
}

/** Decodes a message. If it is malformed, this ends the connection and returns null. */
function decodeOrEnd(connection: SessionConnection, message: Buffer): RequestsMessage | null {
  try {
    return decodeRequests(message);
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
    connection.end({
      code: status.INVALID_ARGUMENT,
      details:
        `a session message of ${message.length} bytes is malformed: ${error.message}; ` +
        'send SessionRequests as in relevo/v1/session.proto',
    });
    return null;
  }
}

/** Returns an error message if one message has more requests than may be in flight, and otherwise null. */
function checkRequestCount(requests: readonly Request[], requestsMax: number): string | null {
  if (requests.length <= requestsMax) return null;
  const count = requests.filter(({ kind }) => countsTowardRequestsMax(kind)).length;
  if (count <= requestsMax) return null;
  return (
    `a session message has ${count} requests, and this connection may have ${requestsMax} in ` +
    'flight (Welcome, requests_max); wait for replies before sending more'
  );
}

/**
 * Verifies and answers the greeting. Returns null if it has ended the connection instead. `tlsUser` is the user in a
 * client's TLS certificate. It is undefined for nodes, proxies and plaintext connections.
 */
function acceptGreeting(
  connection: SessionConnection,
  greeting: Greeting | null,
  handler: SessionHandler,
  tlsUser: string | undefined,
): Welcome | null {
  const refuse = (code: status, details: string): null => {
    handler.refused?.(connection.address, details);
    connection.end({ code, details });
    return null;
  };
  if (greeting === null) {
    const text = "a session's first message has to carry a greeting";
    return refuse(status.INVALID_ARGUMENT, `${text} (relevo/v1/session.proto, Greeting)`);
  }
  const isProxy = greeting.kind === PeerKind.PEER_KIND_PROXY;
  if (isProxy && tlsUser !== undefined) {
    const text = 'a caller that connects as a client cannot be a proxy';
    return refuse(status.PERMISSION_DENIED, `${text}; give the proxy TLS_DIR or PEER_CERT_FILE`);
  }
  const { versions = PROGRAM } = handler;
  const offered = handler.welcome();
  // Sessions have no storage format; only nodes compare formats.
  const theirs = { ...greeting, formatMax: 0 };
  const problem =
    protocolProblem({ who: 'the caller', versions: theirs }, { who: offered.name, versions }) ??
    checkCluster(greeting, offered);
  if (problem !== null) return refuse(status.FAILED_PRECONDITION, problem);
  // The check above guarantees a common version.
  const protocol = commonProtocol(theirs, versions) ?? 0;
  const welcome: Welcome = { ...offered, protocol, release: versions.release };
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

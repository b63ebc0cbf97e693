/** The answering side of the session stream, on a node and on a proxy. */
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
import { callerOf, certificateIn, type KnownCaller } from '../login.js';
import { GREETING_TIMEOUT_MS } from '../transport/channel.js';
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
import { isOfCluster } from '../../../core/session/cluster-id.js';
import { isLimited, type Reply, type Request } from '../../../core/session/frames.js';
import { SESSION_PATH } from './dial.js';

/** `end()` is followed by `closed` of the handler. */
export type SessionConnection = MessageStream<Reply>;

export interface SessionHandler {
  /** Default: the versions of this release. */
  readonly versions?: Versions | undefined;
  /** The greeting for a new connection. The server adds the protocol version that both sides speak. */
  welcome(): Omit<Welcome, 'protocol' | 'release'>;
  /** A caller was rejected because of its greeting. For the log. */
  readonly refused?: ((address: string, message: string) => void) | undefined;
  opened(connection: SessionConnection, caller: KnownCaller): void;
  /** Payloads are views of one received message. Copy what you keep. */
  requests(connection: SessionConnection, requests: Request[]): void;
  /** Called once for each opened connection. Replies sent after this are ignored. */
  closed(connection: SessionConnection): void;
}

export interface ServeLimits {
  /** A connection with more unread bytes of replies is ended. */
  readonly pendingBytesMax: number;
  /** Limit for the unread bytes of all connections together. Above it, the connection with the most is ended. */
  readonly allPendingBytesMax: number;
  readonly greetingTimeoutMs: number;
}

const DEFAULT_LIMITS: ServeLimits = {
  pendingBytesMax: 64 * 1024 * 1024,
  allPendingBytesMax: 256 * 1024 * 1024,
  greetingTimeoutMs: GREETING_TIMEOUT_MS,
};

/** The total is checked only when one connection has more unread bytes than this. */
const UNREAD_BYTES = 1024 * 1024;

/** Registers the Session service. */
export function serveSession(
  server: Server,
  handler: SessionHandler,
  limits: Partial<ServeLimits> = {},
): void {
  const all = { ...DEFAULT_LIMITS, ...limits };
  const connections = new Set<SessionConnection>();
  const unread = (): void => endFullest(connections, all.allPendingBytesMax);
  server.addService(streamService(SESSION_PATH), {
    connect(call: IncomingCall): void {
      const connection = answer(call, handler, all, unread);
      connections.add(connection);
      whenBroken(call, () => connections.delete(connection));
    },
  });
}

function endFullest(connections: ReadonlySet<SessionConnection>, bytesMax: number): void {
  let bytes = 0;
  let fullest: SessionConnection | null = null;
  for (const connection of connections) {
    const { pendingBytes } = connection;
    bytes += pendingBytes;
    if (!connection.isOver && pendingBytes > (fullest?.pendingBytes ?? 0)) fullest = connection;
  }
  if (bytes <= bytesMax || fullest === null) return;
  endOverfull(fullest, `all connections together, ${bytes} of ${bytesMax}`);
}

/** `limit`: a text that names the exceeded limit. */
function endOverfull(connection: SessionConnection, limit: string): void {
  const pending = connection.pendingBytes;
  // Drop the unread replies, else the error would wait behind them.
  connection.drop();
  connection.end({
    code: status.RESOURCE_EXHAUSTED,
    details:
      `${pending} bytes of replies were left unread, over ${limit}; ` +
      'read replies as they come, or ask for less at a time',
  });
}

/** `unread` is called when the other side has left many bytes unread. */
function answer(
  call: IncomingCall,
  handler: SessionHandler,
  { greetingTimeoutMs, pendingBytesMax }: ServeLimits,
  unread: () => void,
): SessionConnection {
  /** How many requests may be in flight, as Welcome says. It also limits the requests of one message. */
  let requestsMax = 0;
  let encode: typeof encodeSharedReplies = encodeReplies;
  /** One message may be larger than the limit, and must not end the connection. */
  let largestBytes = 0;
  const connection: SessionConnection = answerStream(call, greetingTimeoutMs, {
    encode: (replies, push) => {
      encode(replies, (message) => {
        largestBytes = Math.max(largestBytes, message.length);
        push(message);
      });
      const { pendingBytes } = connection;
      if (pendingBytes > pendingBytesMax + largestBytes) {
        endOverfull(connection, `the limit of ${pendingBytesMax}`);
      } else if (pendingBytes > UNREAD_BYTES) unread();
    },
    received: (message) => {
      const decoded = decodedOf(connection, message);
      if (decoded === null) return;
      const { greeting, requests } = decoded;
      if (!connection.isGreeted) {
        const welcome = greet(connection, greeting, handler, certificateIn(call.metadata));
        if (welcome === null) return;
        ({ requestsMax } = welcome);
        if (greeting?.takesSameData === true) encode = encodeSharedReplies;
        handler.opened(connection, callerOf(call));
      }
      const awaited = countAwaited(requests, requestsMax);
      if (awaited > requestsMax) endOverCredit(connection, awaited, requestsMax);
      else if (requests.length > 0) handler.requests(connection, requests);
    },
    ended: () => {
      if (connection.isGreeted) handler.closed(connection);
    },
  });
  return connection;
}

function decodedOf(connection: SessionConnection, message: Buffer): RequestsMessage | null {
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

function endOverCredit(connection: SessionConnection, count: number, requestsMax: number): void {
  connection.end({
    code: status.RESOURCE_EXHAUSTED,
    details:
      `a session message has ${count} requests, and this connection may have ${requestsMax} in ` +
      'flight (Welcome, requests_max); wait for replies before sending more',
  });
}

/** Answers the greeting. Returns null if it ended the connection instead. `certificate`: see `certificateIn`. */
function greet(
  connection: SessionConnection,
  greeting: Greeting | null,
  handler: SessionHandler,
  certificate: string | undefined,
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
  if (isProxy && certificate !== undefined) {
    const text = 'a caller that connects as a client cannot be a proxy';
    return refuse(status.PERMISSION_DENIED, `${text}; give the proxy TLS_DIR or PEER_CERT_FILE`);
  }
  const { versions = PROGRAM } = handler;
  const offered = handler.welcome();
  // Sessions have no storage format; only nodes compare formats.
  const theirs = { ...greeting, formatMax: 0 };
  const problem =
    protocolProblem({ who: 'who calls', versions: theirs }, { who: offered.name, versions }) ??
    clusterProblem(greeting, offered);
  if (problem !== null) return refuse(status.FAILED_PRECONDITION, problem);
  // There is a common version, because there is no problem.
  const protocol = commonProtocol(theirs, versions) ?? 0;
  const welcome: Welcome = { ...offered, protocol, release: versions.release };
  connection.greeted(isProxy ? 'proxy' : 'client', greeting.name);
  connection.push(encodeWelcome(welcome));
  return welcome;
}

function clusterProblem(
  { clusterId }: Greeting,
  ours: Pick<Welcome, 'name' | 'clusterId'>,
): string | null {
  if (isOfCluster(ours.clusterId, clusterId)) return null;
  return (
    `you expect cluster ${clusterId.slice(0, 80)}, but ${ours.name} belongs to cluster ${ours.clusterId}; ` +
    'check the address and CLUSTER_NAME'
  );
}

/** Counts the requests that the limit applies to. The exact number matters only if it is above `enough`. */
function countAwaited(requests: readonly Request[], enough: number): number {
  if (requests.length <= enough) return requests.length;
  return requests.filter(({ kind }) => isLimited(kind)).length;
}

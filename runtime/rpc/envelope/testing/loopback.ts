/** A server of envelope streams and its callers in one process, over real sockets. The tests in this folder use it. */
import type { TlsIdentity } from '#runtime/tls/index.js';
import { Journal } from '../../transport/testing/journal.js';
import { SERVER_OPTIONS, FLOOD_LIMITS } from '../../server/port-options.js';
import type { StreamEnd } from '../../transport/stream-end.js';
import { GrpcServer } from '../../server/grpc-server.js';
import { PeerKind } from '#proto/generated/relevo/v1/envelope.js';
import { PROGRAM } from '#core/identity/versions.js';
import { type DialedEnvelopeStream, dialEnvelopeStream } from '../dial.js';
import {
  emptyReply,
  NodeRole,
  type NodeState,
  Outcome,
  type Reply,
  type Request,
  RequestKind,
  type Welcome,
} from '#core/envelope/frames.js';
import { serveEnvelopeStream, type EnvelopeConnection } from '../server.js';
import { ClientMemory } from '#core/memory/client-memory.js';

export const WELCOME: Welcome = {
  protocol: 1,
  release: PROGRAM.release,
  clusterId: 'c0ffee',
  name: 'ada',
  nodeId: 6787,
  requestsMax: 100,
  bytesMax: 1000,
  sessionTimeoutMs: 60_000,
};

export const GREETING = {
  ...PROGRAM,
  kind: PeerKind.PEER_KIND_CLIENT,
  clusterId: '',
  name: 'test',
};

export const STATE: NodeState = {
  nodeId: 6787,
  name: 'ada',
  role: NodeRole.leader,
  term: 3,
  leader: 6787,
  lastIndex: 9,
  commitIndex: 8,
  appliedIndex: 7,
  snapshotIndex: 0,
  revision: 5,
  problem: '',
  problemText: '',
  incarnation: 'x',
  address: '127.0.0.1:6787',
  dataDirectory: 'data/ada',
  processId: 1,
  voters: 3,
  members: '1=a:1',
  release: PROGRAM.release,
  dataBytes: 0,
  dataLimitBytes: 0,
  authEnabled: false,
};

export const requestOf = (id: number, payload = new Uint8Array([id])): Request => ({
  id,
  kind: RequestKind.write,
  session: 1,
  sequence: id,
  lowestAwaited: 1,
  timeoutMs: 0,
  minRevision: 0,
  method: 3,
  payload,
  credit: 0,
});

export const okOf = (id: number, payload = new Uint8Array(0)): Reply => ({
  ...emptyReply(id, Outcome.ok),
  payload,
});

export type ServerEntry =
  | { type: 'opened' | 'closed'; connection: EnvelopeConnection }
  | { type: 'requests'; connection: EnvelopeConnection; requests: Request[] };

export type ClientEntry =
  | { type: 'connected'; welcome: Welcome }
  | { type: 'lost'; end: StreamEnd }
  | { type: 'replies'; replies: Reply[] }
  | { type: 'state'; state: NodeState };

const cleanups: (() => void)[] = [];

/** Closes everything that the test opened, in reverse order. */
export function closeAll(): void {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup();
}

export function closeLater(close: () => void): void {
  cleanups.push(close);
}

export async function serve({
  memoryBytes = 2 ** 30,
  greetingTimeoutMs,
  identity = null,
}: { identity?: TlsIdentity | null; memoryBytes?: number; greetingTimeoutMs?: number } = {}) {
  const server = new GrpcServer(SERVER_OPTIONS, {
    limits: { ...FLOOD_LIMITS, connectionsMax: 100 },
    memory: new ClientMemory(memoryBytes),
    identity,
  });
  const journal = new Journal<ServerEntry>();
  serveEnvelopeStream(
    server,
    {
      welcome: () => WELCOME,
      opened: (connection) => journal.add({ type: 'opened', connection }),
      requests: (connection, requests) => journal.add({ type: 'requests', connection, requests }),
      closed: (connection) => journal.add({ type: 'closed', connection }),
    },
    greetingTimeoutMs,
  );
  const port = await server.listen('127.0.0.1', 0);
  cleanups.push(() => server.forceShutdown());
  const opened = async (): Promise<EnvelopeConnection> => {
    const [first] = await journal.until((all) => all.some(({ type }) => type === 'opened'));
    return (first as ServerEntry).connection;
  };
  return { server, journal, address: `127.0.0.1:${port}`, opened };
}

export function dial(
  address: string,
  greeting = GREETING,
  options: Parameters<typeof dialEnvelopeStream>[3] = {},
): {
  session: DialedEnvelopeStream;
  journal: Journal<ClientEntry>;
  lost: () => Promise<StreamEnd>;
} {
  const journal = new Journal<ClientEntry>();
  const session = dialEnvelopeStream(
    address,
    greeting,
    {
      connected: (welcome) => journal.add({ type: 'connected', welcome }),
      lost: (end) => journal.add({ type: 'lost', end }),
      replies: (replies) => journal.add({ type: 'replies', replies }),
      state: (state) => journal.add({ type: 'state', state }),
    },
    options,
  );
  cleanups.push(() => session.close());
  const lost = async (): Promise<StreamEnd> => {
    const all = await journal.until((each) => each.some(({ type }) => type === 'lost'));
    const entry = all.find((each) => each.type === 'lost');
    return (entry as { end: StreamEnd }).end;
  };
  return { session, journal, lost };
}

export const repliesIn = (entries: ClientEntry[]): Reply[] =>
  entries.flatMap((entry) => (entry.type === 'replies' ? entry.replies : []));

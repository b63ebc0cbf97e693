/** Two nodes that are connected over loopback: what each side reports is kept in a journal. */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import {
  type PeerFrame,
  PeerPort,
  PEER_PORT_LIMITS,
  type PeerGreeting,
  PeerLink,
  type PeerLinkOptions,
  type PeerLoss,
  servePeers,
} from '../index.js';
import { PROGRAM } from '#core/identity/versions.js';
import { Journal } from '../../transport/testing/journal.js';

const NODE_LIST = '1=127.0.0.1:1,2=127.0.0.1:2';

export const greetingOf = (
  nodeId: number,
  toNodeId: number,
  change: Partial<PeerGreeting> = {},
) => ({
  ...PROGRAM,
  clusterId: 'c0ffee',
  nodeId,
  name: nodeId === 1 ? 'ada' : 'bob',
  storeId: `store-${nodeId}`,
  incarnation: `start-${nodeId}`,
  hasHistory: false,
  mustJoin: false,
  recordedAt: 0,
  origin: 0,
  recordedStores: [],
  toNodeId,
  nodeList: NODE_LIST,
  address: '127.0.0.1:1',
  capacity: 0,
  ...change,
});

/** The streams do not look into a message, so it can have any fields. */
export const message = (number: number, size = 3): PeerFrame => ({
  term: 3,
  kind: {
    $case: 'appendRequest',
    value: { commitIndex: number + 1, previousChain: '', lines: new Uint8Array(size).fill(number) },
  },
});

type ServerEntry =
  | { type: 'opened'; greeting: PeerGreeting }
  | { type: 'messages'; from: number; messages: PeerFrame[] }
  | { type: 'closed'; from: number }
  | { type: 'refused'; message: string };

type LinkEntry =
  | { type: 'connected'; greeting: PeerGreeting }
  | { type: 'lost'; loss: PeerLoss }
  | { type: 'refused'; message: string; isNoMember: boolean };

/** Run by `cleanUp`, the last one first. */
export const cleanups: (() => void)[] = [];

export function cleanUp(): void {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup();
}

/** Node 2, listening. */
export async function listen(
  change: Partial<PeerGreeting> = {},
  port = 0,
  refusal: (greeting: PeerGreeting) => string | null = () => null,
  isRemoval = false,
) {
  const server = new PeerPort({ limits: PEER_PORT_LIMITS });
  const journal = new Journal<ServerEntry>();
  const receiving = new Journal<number>();
  servePeers(
    server,
    {
      greeting: () => greetingOf(2, 0, change),
      refusal: (greeting) => {
        const text = refusal(greeting);
        return text === null ? null : { message: text, isRemoval };
      },
      opened: (greeting) => journal.add({ type: 'opened', greeting }),
      messages: (from, messages) => journal.add({ type: 'messages', from, messages }),
      receiving: (from) => receiving.add(from),
      closed: (from) => journal.add({ type: 'closed', from }),
      refused: (_address, message) => journal.add({ type: 'refused', message }),
    },
    { greetingTimeoutMs: 200 },
  );
  const bound = await server.listen('127.0.0.1', port);

  cleanups.push(() => server.forceShutdown());
  return { server, journal, receiving, port: bound, address: `127.0.0.1:${bound}` };
}

/** Node 1's link to node 2, which may answer at any of the addresses. */
export function linkTo(
  address: string | readonly string[],
  change: Partial<PeerGreeting> = {},
  options?: PeerLinkOptions,
) {
  const journal = new Journal<LinkEntry>();
  const link = new PeerLink(
    () => [address].flat(),
    () => greetingOf(1, 2, change),
    {
      connected: (greeting) => journal.add({ type: 'connected', greeting }),
      lost: (loss) => journal.add({ type: 'lost', loss }),
      refused: (message, isNoMember) => journal.add({ type: 'refused', message, isNoMember }),
    },
    options,
  );
  cleanups.push(() => link.close());
  const first = async <Type extends LinkEntry['type']>(type: Type) => {
    const all = await journal.until((entries) => entries.some((entry) => entry.type === type));
    return all.find((entry) => entry.type === type) as Extract<LinkEntry, { type: Type }>;
  };
  return { link, journal, first };
}

export const messagesIn = (entries: ServerEntry[]): PeerFrame[] =>
  entries.flatMap((entry) => (entry.type === 'messages' ? entry.messages : []));

/** A TCP relay whose connections can be cut. It waits `pauseMs` after each read from the client. */
export async function relayTo(port: number, pauseMs = 0) {
  const near = new Set<Socket>();
  const server = createServer((socket) => {
    const far = connect(port, '127.0.0.1');
    near.add(socket);
    far.pipe(socket);
    if (pauseMs === 0) socket.pipe(far);
    else {
      socket.on('data', (bytes) => {
        far.write(bytes);
        socket.pause();
        setTimeout(() => socket.resume(), pauseMs);
      });
    }
    socket.on('error', () => undefined);
    far.on('error', () => undefined);
    socket.on('close', () => far.destroy());
    far.on('close', () => socket.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const cut = (): void => {
    for (const socket of near) socket.resetAndDestroy();
    near.clear();
  };
  cleanups.push(() => {
    server.close();
    cut();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, cut };
}

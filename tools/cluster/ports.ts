/**
 * Finds free ports for a local cluster, so that several clusters can run on one host. Each node has three ports at
 * fixed distances, so its client port determines the other two ports.
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { HTTP_PORT_OFFSET, offsetPort, PEER_PORT_OFFSET } from '#runtime/config/index.js';

export const FIRST_NODE_PORT = 6787;

const BLOCK_STEP = 10;
/** Systems use ports above 32,767 for outgoing connections. All three ranges must be below. */
const BLOCK_LAST = 12_000;
/** Tests divide the ports below this port among their workers. */
const RANDOM_FIRST = 8_400;
const RANDOM_TRIES = 200;
/** How many ports are tried, starting at the preferred port. */
const SEARCH_WIDTH = 1_000;

/** `reservePorts` divides this range into blocks: one port as a lock, five for nodes, and two for a proxy. */
const RESERVABLE: PortRange = { first: BLOCK_LAST, end: 12_768 };
const RESERVED_WIDTH = 8;

/** Browsers and Node's fetch do not connect to these ports (WHATWG Fetch, "port blocking"; those above 5,000). */
const BLOCKED: ReadonlySet<number> = new Set([
  5060, 5061, 6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080,
]);

export interface NodePorts {
  /** The port for clients and proxies. */
  readonly port: number;
  readonly peerPort: number;
  readonly httpPort: number;
}

/** A range of client ports. The peer and HTTP ports are at fixed distances above. */
export interface PortRange {
  readonly first: number;
  /** The first port after the range. */
  readonly end: number;
}

/**
 * `standard` takes the first free block from 6787 on, `random` any free block, and a range any free block within it.
 * The ports of a node that does not run look free. So random ports stay claimed until this process ends, and clusters
 * that run at the same time need separate ranges.
 */
export type PortChoice = 'standard' | 'random' | PortRange;

export type IsFree = (port: number) => Promise<boolean>;

export function portsFrom(port: number): NodePorts {
  return {
    port,
    peerPort: offsetPort(port, PEER_PORT_OFFSET),
    httpPort: offsetPort(port, HTTP_PORT_OFFSET),
  };
}

/** Finds consecutive ports for `count` nodes. All were free when they were tested. */
export async function chooseNodePorts(
  count: number,
  choice: PortChoice,
  isFree: IsFree = isPortFree,
): Promise<readonly NodePorts[]> {
  for (const first of blockStarts(choice, count)) {
    const block = Array.from({ length: count }, (_, position) => portsFrom(first + position));
    const ports = block.map(({ port }) => port);
    if ((await allFree(block, isFree)) && (choice !== 'random' || (await claim(ports))))
      return block;
  }
  throw new Error(
    `found no ${count} free ports in a row below ${BLOCK_LAST}; stop the processes that use them, and try again.`,
  );
}

/**
 * Finds the first free port from `preferred` on, or any free port unless the choice is `standard`. Skips ports that
 * browsers block.
 */
export async function choosePort(
  preferred: number,
  choice: PortChoice,
  taken: ReadonlySet<number>,
  isFree: IsFree = isPortFree,
): Promise<number> {
  const { first, end } = searchRange(choice) ?? { first: preferred, end: preferred + SEARCH_WIDTH };
  const offset = choice === 'standard' ? 0 : randomInt(end - first);
  for (let i = 0; i < end - first; i += 1) {
    const port = first + ((offset + i) % (end - first));
    if (taken.has(port) || BLOCKED.has(port)) continue;
    if ((await isFree(port)) && (choice !== 'random' || (await claim([port])))) return port;
  }
  throw new Error(
    `found no free port from ${first} on; stop the processes that use them, and try again.`,
  );
}

/**
 * Reserves a range of free ports until this process ends, by listening on the port before the range. No other caller on
 * this host gets the range, even while its ports are unused: before a node starts, and after it was killed.
 */
export async function reservePorts(): Promise<PortRange> {
  const blocks = (RESERVABLE.end - RESERVABLE.first) / RESERVED_WIDTH;
  // With a random start, a leftover client of an earlier cluster rarely reaches the next cluster.
  const offset = randomInt(blocks);
  for (let i = 0; i < blocks; i += 1) {
    const lockPort = RESERVABLE.first + ((offset + i) % blocks) * RESERVED_WIDTH;
    const lock = await tryListen(lockPort, '127.0.0.1');
    if (lock === null) continue;
    lock.unref();
    const first = lockPort + 1;
    const block = Array.from({ length: RESERVED_WIDTH - 1 }, (_, at) => portsFrom(first + at));
    if (await allFree(block, isPortFree)) return { first, end: first + block.length };
    lock.close();
  }
  throw new Error(
    `found no free ports between ${RESERVABLE.first} and ${RESERVABLE.end}; at most ${blocks} test clusters can ` +
      'run at once, so call stop() after each test.',
  );
}

/** Whether a process could listen on the port now. */
export async function isPortFree(port: number, host = '127.0.0.1'): Promise<boolean> {
  const server = await tryListen(port, host);
  if (server !== null) await new Promise((resolve) => server.close(resolve));
  return server !== null;
}

/** Claims TCP ports by binding the UDP ports with the same numbers. Returns false if a port is claimed already. */
async function claim(ports: readonly number[]): Promise<boolean> {
  const locks = ports.map(() => createSocket('udp4').unref());
  const results = await Promise.allSettled(
    locks.map((lock, at) => once(lock.bind(ports[at], '127.0.0.1'), 'listening')),
  );
  const isClaimed = results.every(({ status }) => status === 'fulfilled');
  if (!isClaimed) for (const lock of locks) lock.close();
  return isClaimed;
}

function tryListen(port: number, host: string): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(null));
    server.listen({ port, host, exclusive: true }, () => resolve(server));
  });
}

function* blockStarts(choice: PortChoice, count: number): Generator<number> {
  if (choice === 'standard') {
    for (let port = FIRST_NODE_PORT; port < BLOCK_LAST; port += BLOCK_STEP) yield port;
    return;
  }
  const { first, end } = searchRange(choice) ?? FULL_RANGE;
  for (let tries = 0; tries < RANDOM_TRIES; tries += 1) yield randomInt(first, end - count + 1);
}

const FULL_RANGE: PortRange = { first: RANDOM_FIRST, end: BLOCK_LAST };

/** Returns the range to search, or null for the standard ports. */
function searchRange(choice: PortChoice): PortRange | null {
  if (choice === 'standard') return null;
  return choice === 'random' ? FULL_RANGE : choice;
}

async function allFree(block: readonly NodePorts[], isFree: IsFree): Promise<boolean> {
  for (const { port, peerPort, httpPort } of block) {
    for (const candidate of [port, peerPort, httpPort])
      if (!(await isFree(candidate))) return false;
  }
  return true;
}

/**
 * Divides the file descriptors of a process among its ports, because each connection needs a descriptor. Some
 * descriptors are reserved: without a free descriptor, a process can neither write a snapshot nor connect to a peer.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { readSystemFile } from '../config/host/machine.js';
import { rejectedMaxFor, type ConnectionLimits } from '../rpc/limits/connection-limit.js';
import { StartRefused } from './exit.js';

export interface PortLimits {
  readonly clients: ConnectionLimits;
  readonly peers: ConnectionLimits;
  /** The port for health checks, metrics and the dashboard. */
  readonly http: ConnectionLimits;
}

export interface RequestedLimits extends Omit<PortLimits, 'clients'> {
  /** The clients' part of the memory budget. This size limits the number of client connections. */
  readonly memoryBytes: number;
}

export interface DescriptorBudget extends PortLimits {
  /** A warning for the log if clients get too few connections, and otherwise null. */
  readonly warning: string | null;
}

/** The delay before the retry of an operation that found no free file descriptor. */
export const NO_DESCRIPTOR_PAUSE_MS = 50;

/** True if the process or the whole host has no free file descriptor. This is not a disk error. */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? error.code : null;
  return code === 'EMFILE' || code === 'ENFILE';
}

/** The limit for a port that the process does not have, such as the peer port of a proxy. */
export const NO_CONNECTIONS: ConnectionLimits = { connectionsMax: 0 };

/**
 * For Node.js itself (20), data files (12 during a snapshot), connections to up to 8 peers, and forwarded admin calls.
 */
const RESERVED_DESCRIPTORS = 64;
/** The minimum that leaves room for peers, monitoring and a few clients. */
const OPEN_FILES_MIN = 128;
/**
 * The peer port and the HTTP port (side ports) may each use an eighth of the available descriptors, but at least 16.
 */
const SIDE_PORT_MIN = 16;
const SIDE_PORT_FRACTION = 1 / 8;
/**
 * The limit on client connections is the clients' memory divided by this size, so TLS connections leave room for calls.
 */
const MEMORY_BYTES_PER_CONNECTION = 112 * 1024;
/** The HTTP port may have this fraction of the default connection limit. */
const HTTP_PORT_FRACTION = 1 / 4;
/** There is a warning if the descriptors allow fewer connections than this. */
const ENOUGH_CONNECTIONS = 4_096;

const REMEDY =
  'raise the limit with ulimit -n 65536 before the start, LimitNOFILE=65536 in the systemd unit, or ' +
  'docker run --ulimit nofile=65536:65536';

/**
 * Returns the limits of each port: as requested, or lower if there are too few descriptors.
 * `openFilesMax` may be Infinity. Throws StartRefused if `openFilesMax` is below OPEN_FILES_MIN.
 */
export function budgetDescriptors(
  requested: RequestedLimits,
  openFilesMax = readOpenFilesLimit(),
): DescriptorBudget {
  if (openFilesMax < OPEN_FILES_MIN) {
    throw new StartRefused(
      `this process can open only ${openFilesMax} files, but needs at least ${OPEN_FILES_MIN}; ${REMEDY}`,
    );
  }
  const available = openFilesMax - RESERVED_DESCRIPTORS;
  const perSidePort = Math.max(SIDE_PORT_MIN, Math.floor(available * SIDE_PORT_FRACTION));
  const peers = fitToDescriptors(requested.peers, perSidePort);
  const fitInMemory = Math.floor(requested.memoryBytes / MEMORY_BYTES_PER_CONNECTION);
  const httpMax = Math.min(
    requested.http.connectionsMax,
    Math.ceil(fitInMemory * HTTP_PORT_FRACTION),
  );
  const http = fitToDescriptors({ connectionsMax: httpMax }, perSidePort);
  const clients = fitToDescriptors(
    { connectionsMax: fitInMemory },
    available - countDescriptors(peers) - countDescriptors(http),
  );
  const hasTooFewConnections = clients.isCapped && clients.connectionsMax < ENOUGH_CONNECTIONS;
  const warning =
    `this process can open only ${openFilesMax} files, so it accepts only ` +
    `${clients.connectionsMax} client connections; ${REMEDY}`;
  return { clients, peers, http, warning: hasTooFewConnections === true ? warning : null };
}

/**
 * Returns the limit of this process, or Infinity if none is known. Node has already raised the soft
 * limit to the hard limit.
 */
function readOpenFilesLimit(): number {
  if (process.platform === 'darwin') {
    // There is no /proc, but a shell inherits the limit. `ulimit` may print "unlimited".
    return Number(spawnSync('/bin/sh', ['-c', 'ulimit -n']).stdout) || Infinity;
  }
  const limits = readSystemFile('/proc/self/limits');
  return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Infinity);
}

/**
 * Returns the descriptors that a port needs, including those of rejected connections that are still
 * reading their error.
 */
const countDescriptors = ({ connectionsMax }: ConnectionLimits): number =>
  connectionsMax === 0 ? 0 : connectionsMax + rejectedMaxFor(connectionsMax);

function fitToDescriptors(requested: ConnectionLimits, descriptors: number): ConnectionLimits {
  if (countDescriptors(requested) <= descriptors) return requested;
  return { connectionsMax: descriptors - rejectedMaxFor(descriptors), isCapped: true };
}

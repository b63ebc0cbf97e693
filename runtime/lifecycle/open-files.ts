/**
 * Divides the file descriptors of a process among its ports, because each connection needs one. Some are reserved:
 * without a free descriptor, a process can neither write a snapshot nor connect to a peer.
 */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { getHeapStatistics } from 'node:v8';
import { rejectedMaxFor, type ConnectionLimits } from '../rpc/limits/connection-limit.js';
import { StartRefused } from './exit.js';

export interface PortLimits {
  readonly clients: ConnectionLimits;
  readonly peers: ConnectionLimits;
  /** The port for health checks, metrics and the dashboard. */
  readonly http: ConnectionLimits;
}

export interface RequestedLimits extends Omit<PortLimits, 'clients'> {
  /** If `connectionsMax` is null, the descriptors and the memory of the process determine it. */
  readonly clients: { readonly connectionsMax: number | null };
}

export interface DescriptorBudget extends PortLimits {
  /** A warning for the log if clients get too few connections, and otherwise null. */
  readonly warning: string | null;
}

/** How long to wait before an operation is repeated that found no free file descriptor, ms. */
export const NO_DESCRIPTOR_PAUSE_MS = 50;

/** True if the process or the whole host has no free file descriptor. This is not a disk error. */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? error.code : null;
  return code === 'EMFILE' || code === 'ENFILE';
}

/** The limit for a port that the process does not have, such as the peer port of a proxy. */
export const NO_CONNECTIONS: ConnectionLimits = { connectionsMax: 0 };

/**
 * Descriptors that are reserved: for the program itself (20), its data files (a dozen while it writes a snapshot), its
 * own connections to up to 8 peers, and forwarded requests of operators.
 */
const RESERVED_DESCRIPTORS = 64;
/** The minimum that leaves room for peers, monitoring and a few clients. */
const OPEN_FILES_MIN = 128;
/** A side port (the peer port or the HTTP port) may use the fraction below of the descriptors, but at least this many. */
const SIDE_PORT_FILES_MIN = 16;
const SIDE_PORT_FRACTION = 1 / 8;
/** By default, each connection is allowed this much of the heap limit. A connection with TLS needs about half of it. */
const CONNECTION_BYTES = 128 * 1024;
/** Without MAX_CONNECTIONS, there is a warning if the files allow fewer connections than this. */
const ENOUGH_CONNECTIONS = 4_096;

const REMEDY =
  'raise the limit with ulimit -n 65536 before the start, LimitNOFILE=65536 in the systemd unit, or ' +
  'docker run --ulimit nofile=65536:65536';

/**
 * Returns the limits of each port: as requested, or lower if there are too few descriptors. `openFilesMax` may be Infinity.
 * Throws StartRefused if it is below OPEN_FILES_MIN.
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
  const sidePortFiles = Math.max(SIDE_PORT_FILES_MIN, Math.floor(available * SIDE_PORT_FRACTION));
  const peers = fitToDescriptors(requested.peers, sidePortFiles);
  const http = fitToDescriptors(requested.http, sidePortFiles);
  const configured = requested.clients.connectionsMax;
  const connectionsMax =
    configured ?? Math.floor(getHeapStatistics().heap_size_limit / CONNECTION_BYTES);
  const clients = fitToDescriptors(
    { connectionsMax },
    available - countDescriptors(peers) - countDescriptors(http),
  );
  const isShort = clients.isCapped && clients.connectionsMax < (configured ?? ENOUGH_CONNECTIONS);
  const warning =
    `${configured === null ? '' : `MAX_CONNECTIONS is ${configured}, but `}this process can open only ` +
    `${openFilesMax} files. So it accepts only ${clients.connectionsMax} client connections; ${REMEDY}`;
  return { clients, peers, http, warning: isShort === true ? warning : null };
}

/** Returns the limit of this process, or Infinity if none is known. Node has already raised the soft limit to the hard limit. */
function readOpenFilesLimit(): number {
  if (process.platform === 'linux') {
    const limits = readFileSync('/proc/self/limits', 'utf8');
    return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  }
  const { userLimits } = process.report.getReport() as {
    userLimits?: { open_files?: { soft: number | 'unlimited' } };
  };
  const soft = userLimits?.open_files?.soft;
  return typeof soft === 'number' ? soft : Infinity;
}

/** Returns the descriptors that a port needs, including those of rejected connections that are still reading their error. */
const countDescriptors = ({ connectionsMax }: ConnectionLimits): number =>
  connectionsMax === 0 ? 0 : connectionsMax + rejectedMaxFor(connectionsMax);

/** Returns the configured limits if `files` suffice; else lower ones. */
function fitToDescriptors(requested: ConnectionLimits, files: number): ConnectionLimits {
  if (countDescriptors(requested) <= files) return requested;
  return { connectionsMax: files - rejectedMaxFor(files), isCapped: true };
}

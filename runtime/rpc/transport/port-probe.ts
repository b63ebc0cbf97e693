/**
 * Probes a port with a plain TCP connection, to find out why a server cannot be reached: a firewall drops the packets,
 * no process listens, or the host is down. Nodes, proxies and the command line use the result in their error messages.
 */
import { connect } from 'node:net';
import {
  explainFailedConnection,
  type Cause,
  type Destination,
  type PortState,
} from '#core/diagnostics/connection-cause.js';
import { parseEndpoint } from '../../text/addresses.js';
import { HOST_NAMES, type HostNames } from './host-names.js';

/** This leaves time for one retransmission, which TCP sends after one second. */
const PROBE_TIMEOUT_MS = 2_000;

const STATE_BY_ERROR_CODE: Readonly<Record<string, PortState>> = {
  ECONNREFUSED: 'refused',
  ETIMEDOUT: 'silent',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
  EHOSTDOWN: 'no-route',
  // The firewall of this host forbids the connection.
  EPERM: 'no-route',
  EACCES: 'no-route',
};

/** Returns why no connection is possible, or null if the port is open. It never rejects. */
export async function probeCause(
  destination: Destination,
  names: HostNames = HOST_NAMES,
): Promise<Cause | null> {
  const addresses = await names.addressesOf(destination.host).catch(() => null);
  if (addresses === null) return explainFailedConnection(destination, 'no-name', null);
  // The state of the server's second port helps to distinguish a blocked port from a host that is down.
  const otherPortState =
    destination.otherPort === null ? null : probeHost(addresses, destination.otherPort);
  const state = await probeHost(addresses, destination.port);
  return state === 'open'
    ? null
    : explainFailedConnection(destination, state, await otherPortState);
}

/**
 * Returns true if `address` (`host:port`) accepts a connection. If the port is open, a server that has not answered is
 * only slow, and not gone.
 */
export async function isPortOpen(address: string, names: HostNames = HOST_NAMES): Promise<boolean> {
  const { host = '', port = 0 } = parseEndpoint(address) ?? {};
  return (await probeCause({ kind: 'node', host, port, otherPort: null }, names)) === null;
}

/** Probes all addresses of a host, and returns the state of the address that comes closest to a connection. */
async function probeHost(addresses: readonly string[], port: number): Promise<PortState> {
  const states = await Promise.all(addresses.map((address) => probePort(address, port)));
  return (
    (['open', 'refused', 'silent'] as const).find((state) => states.includes(state)) ?? 'no-route'
  );
}

/**
 * Probes one IP address. An error that says nothing about the other host, such as too many open
 * files, counts as `open`.
 */
export function probePort(address: string, port: number): Promise<PortState> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: PROBE_TIMEOUT_MS });
    const finish = (state: PortState): void => {
      resolve(state);
      socket.destroy();
    };
    socket.once('connect', () => finish('open'));
    // If this process was busy or paused, the answer may have arrived in time. `setImmediate` lets Node read the answer
    // first.
    socket.once('timeout', () => setImmediate(finish, 'silent'));
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) =>
      finish(STATE_BY_ERROR_CODE[code] ?? 'open'),
    );
  });
}

/** Tries plain TCP connections, to tell a dropped port from a closed one and from a host that is down. */
import { connect } from 'node:net';
import {
  explainFailedConnection,
  type Cause,
  type Destination,
  type PortState,
} from '../../../core/diagnostics/connection-cause.js';
import { HOST_NAMES, type HostNames } from './host-names.js';

/** TCP repeats a lost first packet after one second. */
const ANSWER_MS_MAX = 2_000;

const STATES: Readonly<Record<string, PortState>> = {
  ECONNREFUSED: 'refused',
  ETIMEDOUT: 'silent',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
  EHOSTDOWN: 'no-route',
  // The firewall of this host forbids the connection.
  EPERM: 'no-route',
  EACCES: 'no-route',
};

/** Why no connection is possible; null: the port is open. Takes at most 2 s after the lookup of the name. Never rejects. */
export async function probeCause(
  to: Destination,
  names: HostNames = HOST_NAMES,
): Promise<Cause | null> {
  const addresses = await names.addressesOf(to.host).catch(() => null);
  if (addresses === null) return explainFailedConnection(to, 'no-name', null);
  const other = to.otherPort === null ? null : stateAt(addresses, to.otherPort);
  const state = await stateAt(addresses, to.port);
  return state === 'open' ? null : explainFailedConnection(to, state, await other);
}

async function stateAt(addresses: readonly string[], port: number): Promise<PortState> {
  const states = await Promise.all(addresses.map((address) => probePort(address, port)));
  return (
    (['open', 'refused', 'silent'] as const).find((each) => states.includes(each)) ?? 'no-route'
  );
}

/** `address`: an IP address. An error that says nothing about the other host, such as too many open files, counts as `open`. */
export function probePort(address: string, port: number): Promise<PortState> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: ANSWER_MS_MAX });
    const end = (state: PortState): void => {
      resolve(state);
      socket.destroy();
    };
    socket.once('connect', () => end('open'));
    // If this process was busy or paused, the answer may have arrived in time. It is read before this callback.
    socket.once('timeout', () => setImmediate(end, 'silent'));
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => end(STATES[code] ?? 'open'));
  });
}

/**
 * Explains why a connection fails, from the results of plain TCP connections to the other host. A stopped process, a
 * firewall and a wrong address look alike to gRPC. The logs and the commands print these texts, so that an operator
 * knows what to repair.
 */
import { isPublicAddress } from './public-address.js';

/**
 * The result of a TCP connection attempt. The state is `silent` if nothing came back, and `refused` if the host
 * answered that no process listens. `no-name` means that the DNS lookup failed.
 */
export type PortState = 'open' | 'refused' | 'silent' | 'no-route' | 'no-name';

export interface Destination {
  readonly kind: 'node' | 'proxy';
  readonly host: string;
  readonly port: number;
  /** Another port of the same process, which shows whether the host is up. Null if the process has no other port. */
  readonly otherPort: number | null;
}

export interface Cause {
  /** The address, what happens there, and what to do. */
  readonly text: string;
  /** True if the setup is wrong. False if a host or a process that has not started yet would look the same. */
  readonly isMisconfigured: boolean;
}

const ADDRESS_SETTING = { node: 'NODES', proxy: 'RELEVO_ENDPOINTS' } as const;
const LISTEN_SETTINGS = { node: 'HOST and PORT', proxy: 'PROXY_HOST and PROXY_PORT' } as const;

/** Returns the most likely cause, from the states of the two ports. `otherState` is null if that port was not tried. */
export function explainFailedConnection(
  destination: Destination,
  state: Exclude<PortState, 'open'>,
  otherState: PortState | null,
): Cause {
  const { kind, host, port, otherPort } = destination;
  const address = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  if (state === 'no-name') {
    const text = `the name ${host} does not resolve. Check it in ${ADDRESS_SETTING[kind]}, and check the name server`;
    return { text, isMisconfigured: false };
  }
  if (state === 'refused') return explainRefusal(destination, address, otherState);
  if (otherState === 'open' || otherState === 'refused') {
    const text =
      `${address} does not answer, but port ${otherPort} of that host does. A firewall or security group drops ` +
      `TCP port ${port}: allow it`;
    return { text, isMisconfigured: true };
  }
  const symptom =
    state === 'silent' ? `${address} does not answer` : `there is no route to ${address}`;
  if (isPublicAddress(host)) {
    const text =
      `${symptom}. ${host} is a public address: use the private one in ${ADDRESS_SETTING[kind]}. If you mean the public one, ` +
      `allow TCP port ${port} in its firewall or security group`;
    return { text, isMisconfigured: true };
  }
  const ports = otherPort === null ? `port ${port}` : `ports ${port} and ${otherPort}`;
  const text =
    `${symptom}. Its host is down, a firewall or security group drops TCP ${ports}, or the address in ` +
    `${ADDRESS_SETTING[kind]} is wrong`;
  return { text, isMisconfigured: false };
}

function explainRefusal(
  { kind, otherPort }: Destination,
  address: string,
  otherState: PortState | null,
): Cause {
  const symptom = `nothing listens at ${address} (connection refused)`;
  if (otherState === 'open') {
    const text =
      `${symptom}, but the node runs: its port ${otherPort} is open. Remove PORT from its settings, or use the same ` +
      'NODES on all hosts';
    return { text, isMisconfigured: true };
  }
  const text =
    `${symptom}. Start the ${kind} there; if it does not start, its log says why. If it runs, compare its ` +
    `${LISTEN_SETTINGS[kind]} with this address`;
  return { text, isMisconfigured: false };
}

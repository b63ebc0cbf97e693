/**
 * The network checks of `relevo doctor`. They test whether the names of the other hosts resolve, and whether their
 * ports accept connections quickly.
 */
import { lookup } from 'node:dns/promises';
import type { Destination } from '../../../../core/diagnostics/connection-cause.js';
import { endpointText } from '../../../../runtime/config/index.js';
import { probeCause, probePort } from '../../../../runtime/rpc/transport/port-probe.js';
import { bad, poor, well, type Finding } from './finding.js';

/** Only the fastest attempt counts, because the others include the start of this program and pauses of this host. */
const CONNECTS = 5;
const SLOW_CONNECT_MS = 50;

export interface Port extends Pick<Destination, 'port' | 'otherPort'> {
  /** The purpose of the port, for example `port for peers`. */
  readonly what: string;
  /** The advice to print if connecting to this port is slow. */
  readonly ifSlow: string;
}

/** A process that this host must be able to reach. */
export interface Target extends Pick<Destination, 'kind' | 'host'> {
  /** For example `node 6787`. */
  readonly name: string;
  readonly ports: readonly Port[];
  /** The setting of this host that contains the address. */
  readonly setting: string;
}

/** Returns one finding for the name of the target and, if it resolves, one for each port. */
export async function reachFindings(target: Target): Promise<Finding[]> {
  const { name, host, setting, ports } = target;
  const what = `name of ${name}`;
  let address: string;
  try {
    ({ address } = await lookup(host));
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? String(error);
    return [bad(what, `${host} has no address (${code})`, `correct ${setting}, or the DNS entry`)];
  }
  return [
    well(what, host === address ? host : `${host} has the address ${address}`),
    ...(await Promise.all(ports.map((port) => portFinding(target, address, port)))),
  ];
}

async function portFinding(
  { name, kind, host }: Target,
  address: string,
  { what: purpose, port, otherPort, ifSlow }: Port,
): Promise<Finding> {
  const what = `${purpose} of ${name}`;
  const cause = await probeCause({ kind, host, port, otherPort });
  if (cause !== null) return bad(what, cause.text, '');
  const ms = await fastestConnectMs(address, port);
  const seen = `connected to ${endpointText(host, port)} in ${ms.toFixed(1)} ms`;
  return ms < SLOW_CONNECT_MS ? well(what, seen) : poor(what, seen, ifSlow);
}

async function fastestConnectMs(address: string, port: number): Promise<number> {
  let fastest = Infinity;
  for (let made = 0; made < CONNECTS; made += 1) {
    const began = performance.now();
    const state = await probePort(address, port);
    fastest = Math.min(fastest, performance.now() - began);
    if (state !== 'open') break;
  }
  return fastest;
}

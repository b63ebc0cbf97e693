/** The network checks of `relevo doctor`: whether host names resolve, and whether ports accept connections quickly. */
import { lookup } from 'node:dns/promises';
import type { Destination } from '#core/diagnostics/connection-cause.js';
import { endpointText } from '#runtime/config/index.js';
import { probeCause, probePort } from '#runtime/rpc/transport/port-probe.js';
import { badFinding, warnFinding, okFinding, type Finding } from './finding.js';

/** Only the fastest attempt counts, because the others include the start of this program and pauses of this host. */
const CONNECT_ATTEMPTS = 5;
const SLOW_CONNECT_MS = 50;

/** A port to check. A node has two ports; `otherPort` is the second one, which shows whether the host is up. */
export interface Port extends Pick<Destination, 'port' | 'otherPort'> {
  /** The purpose of the port, for example `port for peers`. */
  readonly purpose: string;
  /** The advice to print if connecting to this port is slow. */
  readonly slowRemedy: string;
}

/** A process that this host must be able to reach. */
export interface Target extends Pick<Destination, 'kind' | 'host'> {
  /** For example `ada`, or `node 6787` if no node has reported the name. */
  readonly name: string;
  readonly ports: readonly Port[];
  /** The setting of this host that contains the address. */
  readonly setting: string;
}

/** Returns one finding for the name of the target and, if the name resolves, one finding for each port. */
export async function checkReachability(target: Target): Promise<Finding[]> {
  const { name, host, setting, ports } = target;
  const subject = `name of ${name}`;
  let address: string;
  try {
    ({ address } = await lookup(host));
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? String(error);
    return [
      badFinding(
        subject,
        `${host} has no address (${code})`,
        `correct ${setting}, or the DNS entry`,
      ),
    ];
  }
  return [
    okFinding(subject, host === address ? host : `${host} has the address ${address}`),
    ...(await Promise.all(ports.map((port) => checkPort(target, address, port)))),
  ];
}

async function checkPort(
  { name, kind, host }: Target,
  address: string,
  { purpose, port, otherPort, slowRemedy }: Port,
): Promise<Finding> {
  const subject = `${purpose} of ${name}`;
  const failure = await probeCause({ kind, host, port, otherPort });
  if (failure !== null) return badFinding(subject, failure.text, '');
  const connectMs = await measureConnectMs(address, port);
  const detail = `connected to ${endpointText(host, port)} in ${connectMs.toFixed(1)} ms`;
  return connectMs < SLOW_CONNECT_MS
    ? okFinding(subject, detail)
    : warnFinding(subject, detail, slowRemedy);
}

async function measureConnectMs(address: string, port: number): Promise<number> {
  let fastest = Infinity;
  for (let attempt = 0; attempt < CONNECT_ATTEMPTS; attempt += 1) {
    const startedMs = performance.now();
    const state = await probePort(address, port);
    fastest = Math.min(fastest, performance.now() - startedMs);
    if (state !== 'open') break;
  }
  return fastest;
}

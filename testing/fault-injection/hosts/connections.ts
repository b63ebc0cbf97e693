/** The TCP connections between hosts, as Linux lists them (proc_net(5)). */
import { readFileSync } from 'node:fs';
import type { ClusterProcess } from '#tools/cluster/index.js';

const STATE = { established: '01', connecting: '02', listening: '0A' };

export interface Socket {
  /** `address:port`, in hexadecimal digits. */
  readonly local: string;
  readonly remote: string;
  readonly state: string;
  /** How often the oldest unacknowledged segment was sent again. */
  readonly retransmits: number;
}

/** All sockets on the hosts of these processes. Each host must have its own network. */
export function socketsOf(processes: readonly ClusterProcess[]): Socket[] {
  return processes.flatMap(({ pid }) =>
    parseSockets(readFileSync(`/proc/${String(pid)}/net/tcp`, 'latin1')),
  );
}

export function parseSockets(table: string): Socket[] {
  const [, ...lines] = table.trim().split('\n');
  return lines.map((line) => {
    const [, local = '', remote = '', state = '', , , retransmits = ''] = line.trim().split(/ +/);
    return { local, remote, state, retransmits: parseInt(retransmits, 16) };
  });
}

/** Whether a socket still waits for TCP's next attempt. After an outage of 2 s, that comes a second later. */
export function isBackingOff({ state, retransmits }: Socket): boolean {
  return state === STATE.connecting || (state === STATE.established && retransmits > 0);
}

/** `address > address:port` for each host that has a connection to a listening port, which both ends know. */
export function linksOf(sockets: readonly Socket[]): ReadonlySet<string> {
  const inState = (wanted: string): Socket[] => sockets.filter(({ state }) => state === wanted);
  const ports = new Set(inState(STATE.listening).map(({ local }) => local));
  const established = inState(STATE.established);
  const ends = new Set(established.map(({ local, remote }) => `${local} ${remote}`));
  return new Set(
    established
      .filter(({ local, remote }) => ports.has(remote) && ends.has(`${remote} ${local}`))
      .map(({ local, remote }) => `${local.replace(/:.*/, '')} > ${remote}`),
  );
}

/** The names of the hosts, which are those of their processes, and their addresses if they have their own networks. */
export type Role = 'node' | 'proxy' | 'client';

export interface Host {
  readonly name: string;
  readonly role: Role;
  readonly address: string;
  /** From 1, among its role. */
  readonly number: number;
}

export interface Size {
  readonly nodes: number;
  readonly proxies: number;
  readonly clients: number;
}

const SUBNET = '10.77.0';
/** The harness itself, which no fault reaches. */
export const HARNESS_ADDRESS = `${SUBNET}.1`;

const NODE_NAMES = ['ada', 'bob', 'cy', 'dan', 'eve', 'fay', 'gus'];

export function planHosts({ nodes, proxies, clients }: Size): readonly Host[] {
  if (nodes > NODE_NAMES.length) {
    throw new RangeError(`${nodes} nodes; there are names for ${NODE_NAMES.length}: ask for fewer`);
  }
  return [
    ...hosts('node', nodes, 10, (n) => NODE_NAMES[n - 1] ?? ''),
    ...hosts('proxy', proxies, 30, (n) => (n === 1 ? 'proxy' : `proxy-${n}`)),
    ...hosts('client', clients, 50, (n) => `client-${n}`),
  ];
}

function hosts(role: Role, count: number, base: number, nameOf: (n: number) => string): Host[] {
  return Array.from({ length: count }, (_, i) => ({
    name: nameOf(i + 1),
    role,
    address: `${SUBNET}.${base + i + 1}`,
    number: i + 1,
  }));
}

/**
 * Writes the lines of an `upstream` block of nginx. Each service writes its own value, so no value may add to the
 * configuration, break it, or hold back the changes of the others.
 */
import { isIPv4, isIPv6 } from 'node:net';
import type { Pair } from '#library/index.js';
import { quoteKey } from '#library/settings/layers.js';

/** nginx refuses a block without a server. With this one, it answers 502. */
const NO_SERVER = 'server 127.0.0.1:1 down;\n';
const ADDRESS = /^(?:(?<v4>[\d.]+)|\[(?<v6>[\da-f:.]+)\]):(?<port>[1-9]\d{0,4})$/i;
const PORT_MAX = 65_535;

/** Leaves out each value that is no IP address with a port. nginx would not start with a name that it can't resolve. */
export function formatUpstream(pairs: readonly Pair[], warn: (warning: string) => void): string {
  const lines = new Set<string>();
  for (const { key, value } of pairs) {
    const address = value.toString('latin1').trim();
    const { v4 = '', v6 = '', port } = ADDRESS.exec(address)?.groups ?? {};
    if ((isIPv4(v4) || isIPv6(v6)) && Number(port) <= PORT_MAX) lines.add(`server ${address};\n`);
    else warn(`Left out: ${quoteKey(key)} is no IP address with a port, such as 10.0.0.7:8000.`);
  }
  return [...lines].join('') || NO_SERVER;
}

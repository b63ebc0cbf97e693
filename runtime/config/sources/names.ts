/**
 * The names of a setting in the environment and in .env. A name without the prefix may belong to another program:
 * Kubernetes and Docker set variables such as `PROXY_PORT` for services with that name. So the prefixed name has
 * precedence.
 */

export const PREFIX = 'RELEVO_';

/** Adds the prefix, unless the name already has it. */
export function prefixedName(name: string): string {
  return name.startsWith(PREFIX) ? name : `${PREFIX}${name}`;
}

/** All names of a setting, in order of precedence. */
export function variableNames(name: string): readonly string[] {
  return name.startsWith(PREFIX) ? [name] : [prefixedName(name), name];
}

/**
 * Detects values that container platforms set for a linked service: `PROXY_PORT=tcp://10.0.0.7:80`,
 * `PROXY_NAME=/web/proxy`. A service called `relevo-proxy` even causes prefixed names. No setting has such a value.
 */
export function isServiceLink(name: string, text: string): boolean {
  if (name.endsWith('_PORT')) return /^(?:tcp|udp|sctp):\/\//.test(text);
  return name.endsWith('_NAME') && /^\/[^/]+\/[^/]+$/.test(text);
}

/**
 * Defines the names that a setting has in the environment and in .env: `PORT`, and `RELEVO_PORT`. The name without the
 * prefix may belong to another program. For example, Kubernetes and Docker set `PROXY_PORT` for a service called proxy.
 * So the prefixed name takes precedence.
 */

/** The type of `process.env` and of a parsed `.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;

export const PREFIX = 'RELEVO_';

/** Matches the variables that choose an HTTP proxy for requests to S3. They are not settings of Relevo. */
export const HTTP_PROXY_VARIABLE = /^(?:https?|no)_proxy$/i;

export function prefixedName(name: string): string {
  return name.startsWith(PREFIX) ? name : `${PREFIX}${name}`;
}

/** Returns all names of a setting, in order of precedence. */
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

/** Where connections without TLS are allowed. */
import { isIP } from 'node:net';

/**
 * `loopback`: only within this host. `http`: also health and metrics on any address, which show numbers and names but
 * no data. `all`: all connections on any address.
 */
export type Plaintext = 'loopback' | 'http' | 'all';

export const PLAINTEXT: readonly Plaintext[] = ['loopback', 'http', 'all'];

export function isLoopback(host: string): boolean {
  const bare = host.replace(/^\[|\]$/g, '');
  if (bare === 'localhost' || bare === '::1') return true;
  return isIP(bare) === 4 && bare.startsWith('127.');
}

/**
 * Returns an error if a connection without TLS to one of `hosts` would leave this host; null if it is allowed. `files`: the
 * setting for the operator's own certificates.
 */
export function checkPlaintextHosts(
  hosts: readonly string[],
  plaintext: Plaintext,
  certificateSetting: string,
): string | null {
  const remoteHost = hosts.find((host) => !isLoopback(host));
  if (plaintext === 'all' || remoteHost === undefined) return null;
  return (
    `connections to or from other machines (${remoteHost}) must be encrypted; set TLS_DIR (\`relevo certs\` makes the ` +
    `files) or ${certificateSetting}. On a network that nobody else can reach, you can set PLAINTEXT=all instead`
  );
}

/**
 * Enforces the setting PLAINTEXT. By default, unencrypted connections must stay on one machine, so that no user exposes
 * the data to a network by accident. The loaders in ../config check this at the start.
 */
import { isIP } from 'node:net';

/**
 * Says where connections without TLS are allowed. `loopback` allows such connections within this host. `http` also
 * allows health checks and metrics, which contain no stored data, on any address. `all` allows every connection.
 */
export const PLAINTEXT = ['loopback', 'http', 'all'] as const;
export type Plaintext = (typeof PLAINTEXT)[number];

/** Returns whether `host` is localhost or a loopback address. It does not resolve names. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'));
}

/**
 * Returns an error message if `plaintext` forbids an unencrypted connection with one of `hosts`, and otherwise null.
 * The message suggests `certificateSetting`, such as CERT_FILE.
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

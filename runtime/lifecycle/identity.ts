/** The TLS identity of a process, if TLS_DIR is set. */
import type { RequestListener } from 'node:http';
import type { Server, ServerOptions } from 'node:https';
import { identityFiles, isLoopback, TlsIdentity, type Plaintext, type Role } from '../tls/index.js';
import type { Log } from '../telemetry/index.js';

/** Null: connections are plaintext. Throws TlsProblem if the files are missing or invalid. */
export function identityOf(directory: string | null, role: Role, log: Log): TlsIdentity | null {
  if (directory === null) return null;
  const files = identityFiles(directory, role);
  return new TlsIdentity(files, {
    renewed: ({ expiresAt }) => {
      const expires = new Date(expiresAt).toISOString();
      log('info', 'certificate renewed', { certificate: files.certificate, expires });
    },
    failed: (message) => {
      log('warn', 'certificate not renewed', { certificate: files.certificate, message });
    },
  });
}

/** Returns the function that creates the HTTPS server for health and metrics; undefined: they use plain HTTP. */
export function secureHttp(
  identity: TlsIdentity | null,
  host: string,
  plaintext: Plaintext,
): ((options: ServerOptions, listener: RequestListener) => Server) | undefined {
  if (identity === null || plaintext !== 'loopback' || isLoopback(host)) return undefined;
  return (options, listener) => identity.httpsServer(options, listener);
}

/** Decides whether connections use TLS. Without TLS, they must stay on this machine, unless `plaintext` is set. */
import {
  clientProfile,
  identityFiles,
  isLoopback,
  TlsIdentity,
  type Profile,
} from '../../../runtime/tls/index.js';
import { RelevoError } from './error.js';
import type { ConnectOptions, TlsFiles } from './types.js';

type Security = Pick<ConnectOptions, 'tls' | 'plaintext'>;

/** The client's certificate; null: no TLS. Throws a RelevoError, or a TlsProblem that names the file. */
export function identityFor(endpoints: readonly string[], security: Security): TlsIdentity | null {
  const { tls, plaintext = false } = security;
  if (tls !== undefined) return identityOf(profileOf(tls));
  const outside = endpoints.find((endpoint) => !isLoopback(endpoint.replace(/:\d+$/, '')));
  if (plaintext || outside === undefined) return null;
  throw new RelevoError(
    'plaintext',
    'refused',
    `${outside} is on another machine, so the connection must be encrypted; set the option \`tls\`. ` +
      'On a network that nobody else can reach, you can set `plaintext: true` instead',
  );
}

/** The library writes no log. If new files are wrong, the old ones stay in use. */
export function identityOf(profile: Profile): TlsIdentity {
  return new TlsIdentity(profile, { renewed: () => undefined, failed: () => undefined });
}

export function profileOf(tls: TlsFiles): Profile {
  if ('directory' in tls) return clientProfile(identityFiles(tls.directory, 'client'));
  const { authority = null, certificate = null, key = null } = tls;
  return clientProfile({ authority, certificate, key });
}

/**
 * Loads the TLS files of a client. It refuses unencrypted connections to other machines unless `plaintext` is set, so
 * that a forgotten option does not expose the data. The library and the command line use it.
 */
import {
  clientProfile,
  identityFiles,
  isLoopback,
  TlsIdentity,
  type Profile,
} from '#runtime/tls/index.js';
import { hostOf } from '#runtime/text/addresses.js';
import { RelevoError } from './error.js';
import type { ConnectOptions, TlsFiles } from './types.js';

type TlsOptions = Pick<ConnectOptions, 'tls' | 'plaintext'>;

/**
 * Returns the TLS identity (certificate, key and trusted authorities) for these endpoints, or null for plaintext.
 * Throws a RelevoError if plaintext is not allowed, or a TlsProblem that names an invalid file.
 */
export function chooseIdentity(
  endpoints: readonly string[],
  options: TlsOptions,
): TlsIdentity | null {
  const { tls, plaintext = false } = options;
  if (tls !== undefined) return loadIdentity(toTlsProfile(tls));
  const remote = endpoints.find((endpoint) => !isLoopback(hostOf(endpoint)));
  if (plaintext || remote === undefined) return null;
  throw new RelevoError(
    'plaintext',
    'refused',
    `${remote} is on another machine, so the connection must be encrypted; set the option \`tls\`. ` +
      'On a network that nobody else can reach, you can set `plaintext: true` instead',
  );
}

/**
 * Loads the files, and reloads them when they change. A failed reload keeps the old files and is not reported, because
 * the library has no log.
 */
export function loadIdentity(profile: Profile): TlsIdentity {
  return new TlsIdentity(profile, { renewed: () => undefined, failed: () => undefined });
}

export function toTlsProfile(tls: TlsFiles): Profile {
  if ('directory' in tls) return clientProfile(identityFiles(tls.directory, 'client'));
  const { authority = null, certificate = null, key = null } = tls;
  return clientProfile({ authority, certificate, key });
}

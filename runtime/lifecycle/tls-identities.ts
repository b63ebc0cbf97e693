/**
 * Loads the certificates of a node or a proxy at its start, and logs when they are reloaded. A process has one identity
 * for each role in which it uses TLS, such as server for clients or peer among nodes (../tls/profiles.ts).
 */
import { isLoopback, TlsIdentity, type Plaintext, type Profile } from '../tls/index.js';
import type { Log } from '../telemetry/index.js';

/**
 * Loads the files of a profile, or returns null if there is no profile. Throws TlsProblem if the files are missing or
 * invalid.
 */
export function loadIdentity(profile: Profile | null, log: Log): TlsIdentity | null {
  if (profile === null) return null;
  const { certificate } = profile.files;
  return new TlsIdentity(profile, {
    renewed: ({ validity }) => {
      const expires = validity === null ? null : new Date(validity.expiresAt).toISOString();
      log('info', 'certificate-renewed', {
        message: `certificate renewed: ${certificate}${expires === null ? '' : `, valid until ${expires}`}`,
        certificate,
        expires,
      });
    },
    failed: (message) => {
      log('warn', 'certificate-not-renewed', {
        message: `certificate not renewed: ${certificate}: ${message}`,
        certificate,
      });
    },
  });
}

/** Calls `loadIdentity` for each role. Roles with the same profile share one identity. */
export function loadIdentities<Role extends string>(
  profiles: Readonly<Record<Role, Profile | null>>,
  log: Log,
): Record<Role, TlsIdentity | null> {
  const roles = Object.entries<Profile | null>(profiles);
  const distinct = [...new Set(roles.map(([, profile]) => profile))];
  const opened = new Map(distinct.map((profile) => [profile, loadIdentity(profile, log)]));
  const identities = roles.map(([role, profile]) => [role, opened.get(profile)]);
  return Object.fromEntries(identities) as Record<Role, TlsIdentity | null>;
}

/**
 * Returns the identity for the port of health checks and metrics, or undefined for plain HTTP.
 * The port uses TLS only if other machines can reach it, and PLAINTEXT is `loopback`, which forbids unencrypted
 * connections from other machines.
 */
export function chooseHttpIdentity(
  identity: TlsIdentity | null,
  host: string,
  plaintext: Plaintext,
): TlsIdentity | undefined {
  return identity === null || plaintext !== 'loopback' || isLoopback(host) ? undefined : identity;
}

/** Writes the file with which ssh and scp reach each host of a cluster by its name, with the cluster's own key. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Instance } from './ec2.js';
import { FILES, type Host } from './plan.js';

/**
 * Everybody can read the arguments of a process, so the login travels as a variable.
 * Ubuntu's sshd accepts names that begin with LC_.
 */
export const LOGIN = 'LC_RELEVO_USER';

/** Leaves out the hosts without a public address. `folder` is that of the cluster. */
export function writeSshConfig(
  folder: string,
  hosts: readonly Host[],
  instanceOf: (host: Host) => Instance | undefined,
): void {
  const perHost = hosts.flatMap((host) => {
    const { id, publicAddress = null } = instanceOf(host) ?? {};
    if (publicAddress === null) return [];
    // ssh remembers the host's key under the instance, because addresses come and go.
    return [`Host ${host.name}`, `  HostName ${publicAddress}`, `  HostKeyAlias ${id}`];
  });

  const shared = [
    'User ubuntu',
    `IdentityFile "${join(folder, FILES.sshKey)}"`,
    `UserKnownHostsFile "${join(folder, 'known-hosts')}"`,
    'IdentitiesOnly yes',
    'BatchMode yes',
    'StrictHostKeyChecking accept-new',
    'ConnectTimeout 10',
    'ServerAliveInterval 15',
    'LogLevel ERROR',
    `SendEnv ${LOGIN}`,
  ];

  const lines = [...perHost, 'Host *', ...shared.map((line) => `  ${line}`)];
  writeFileSync(join(folder, FILES.sshConfig), `${lines.join('\n')}\n`);
}

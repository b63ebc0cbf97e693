/** The users of a case with TLS. Each has a certificate with its name, which logs it in. */
import { basename, join } from 'node:path';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { certificateDirectory } from '#tools/cluster/certificates.js';
import type { Cluster } from '#tools/cluster/index.js';

/** `polite` makes the recorded calls, and `bulk` the heavy ones. `reader` may only read. `stranger` is not a user. */
const NAMES = ['root', 'polite', 'bulk', 'reader', 'stranger'] as const;
export type UserName = (typeof NAMES)[number];

/** `polite` connects from here. The heavy users have 127.0.0.1, and Relevo is fair only between addresses. */
export const POLITE_ADDRESS = '127.0.0.2';

export const PASSWORD = 'only for this harness';

export const tlsDirectoryOf = ({ dataDirectory }: Cluster, name: UserName): string =>
  certificateDirectory(dataDirectory, 'client', name);

/** Creates certificates, users and roles, and enables authentication. The harness itself gets the role root. */
export async function addUsers(cluster: Cluster): Promise<void> {
  const terms = { days: 90, renewDays: 30, authorityDays: 3_650, now: Date.now() };
  await new CertificateDirectory(join(cluster.dataDirectory, 'tls'), terms).ensure(
    NAMES.map((name) => ({ kind: 'client', name, hosts: [] })),
  );
  const client = await cluster.connect();
  const { auth } = client;
  for (const role of ['root', 'writer', 'reader']) await auth.addRole(role);
  await auth.permit('writer', 'read-write', { all: true });
  await auth.permit('reader', 'read', { prefix: 'pub/' });
  const harness = basename(cluster.tlsDirectory ?? '');
  const roles = {
    root: 'root',
    [harness]: 'root',
    polite: 'writer',
    bulk: 'writer',
    reader: 'reader',
  };
  for (const [user, role] of Object.entries(roles)) {
    await auth.addUser(user, role === 'writer' ? PASSWORD : null);
    await auth.grantRole(user, role);
  }
  await auth.enable();
  await client.close();
}

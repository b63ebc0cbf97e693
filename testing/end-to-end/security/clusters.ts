/** The clusters that the tests of this folder use. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { TERMS } from '#runtime/tls/testing/certificates.js';
import type { Cluster } from '#tools/cluster/index.js';
import { ownCluster, type Fixture, type SharedOptions } from '../fixture.js';
import { DASHBOARD_TOKEN, OTHER, OWN } from './ways-in.js';

export const ROOT = { name: 'root', password: 'password of root' };
/** May read and write `app/`. */
export const ADA = { name: 'ada', password: 'password of ada' };
/** May read `app/`. */
export const READER = { name: 'reader', password: 'password of reader' };

const DASHBOARD = { CONTROL: 'true', DASHBOARD_TOKEN };
/** All processes write to it. The path is relative to their working directory. */
const AUDIT_LOG = 'audit.jsonl';

/** No test here waits for an election, and rare heartbeats cost less. */
const CALM = { timers: 'shipped', electionTimeout: '3000-5000ms' } as const;

export const WITHOUT_USERS: SharedOptions = { nodes: 1, environment: DASHBOARD };
/** A test may add users of its own, and must not change the rights of these three. */
export const WITH_USERS: SharedOptions = {
  ...CALM,
  nodes: 2,
  environment: { ...DASHBOARD, AUDIT_LOG },
  prepare: addUsers,
};
export const WITH_TLS_AND_USERS: SharedOptions = { ...CALM, tls: true, prepare: addUsers };

/** Such a cluster for one test, which changes its certificates or tries what could change any user. */
export async function ownClusterWithUsers({
  prepare,
  ...options
}: SharedOptions): Promise<Fixture> {
  const fixture = await ownCluster(options);
  await prepare?.(fixture);
  return fixture;
}

async function addUsers({ connect }: Fixture): Promise<void> {
  const client = await connect();
  for (const key of [OWN, OTHER]) await client.put(key, '1');
  const { auth } = client;
  for (const [{ name, password }, access] of [
    [ADA, 'read-write'],
    [READER, 'read'],
  ] as const) {
    await auth.addRole(name);
    await auth.permit(name, access, { prefix: 'app/' });
    await auth.addUser(name, password);
    await auth.grantRole(name, name);
  }
  await auth.enable(ROOT.password);
}

/** The complete lines of the audit log. */
export function auditLogOf({ dataDirectory }: Cluster): Record<string, string>[] {
  const lines = readFileSync(join(dataDirectory, AUDIT_LOG), 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Record<string, string>);
}

/** Issues a client certificate for this name, and returns its directory. */
export async function certificateOf({ dataDirectory }: Cluster, name: string): Promise<string> {
  const folder = join(dataDirectory, 'tls');
  await new CertificateDirectory(folder, TERMS).ensure([{ kind: 'client', name, hosts: [] }]);
  return join(folder, 'clients', name);
}

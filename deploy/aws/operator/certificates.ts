/** `relevo certs` creates the certificates locally, where the authorities stay too. Each host gets only its own. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parameterPath } from '../lib/plan.js';
import type { Plan } from '../lib/plan.js';
import { Complaint } from './io.js';
import type { World } from './io.js';

const RELEVO = fileURLToPath(new URL('../../../services/client/bin/relevo.js', import.meta.url));

/**
 * Creates the missing certificates in `folder`, and renews those that expire soon or have other names. All hosts are
 * listed each time, so a host whose folder was deleted gets a new one. Other certificates in the folder stay.
 */
export async function makeCertificates(world: World, plan: Plan, folder: string): Promise<void> {
  const { nodes, proxies, client, balancedName } = plan;
  // A proxy answers a client that dials the load balancer, so its certificate needs that name too.
  const shared = balancedName === null ? '' : `+${balancedName}`;
  await world.program(process.execPath, [
    RELEVO,
    'certs',
    folder,
    '--nodes',
    nodes.map(({ id, name, dnsName }) => `${id}=${name}@${dnsName}`).join(','),
    '--proxies',
    proxies.map(({ name, dnsName }) => `${name}@${dnsName}${shared}`).join(','),
    '--clients',
    client?.name ?? 'operator',
  ]);
}

/** Uploads each host's files to the parameters that only this host may read. The keys of the authorities stay local. */
export async function giveCertificates(world: World, plan: Plan, folder: string): Promise<number> {
  const owners = [
    ...plan.nodes.map(({ name }) => ({ name, own: join(folder, 'nodes', name) })),
    ...plan.proxies.map(({ name }) => ({ name, own: join(folder, 'proxies', name) })),
    ...(plan.client === null ? [] : [{ name: 'client', own: join(folder, 'clients', 'client') }]),
  ];
  let given = 0;
  for (const { name, own } of owners) {
    if (!existsSync(own))
      throw new Complaint(
        `${own} is missing; relevo certs did not create certificates for this host`,
      );
    for (const file of readdirSync(own).sort()) {
      await world.aws([
        'ssm',
        'put-parameter',
        '--overwrite',
        '--type',
        'SecureString',
        '--name',
        `${parameterPath(plan, name)}/tls/${file}`,
        '--value',
        `file://${join(own, file)}`,
      ]);
      given += 1;
    }
  }
  return given;
}

/** The command line of relevo-aws: its help text, its options, and the table that maps each command to its function. */
import { parseArgs } from 'node:util';
import { parseNetwork, createPlan } from '../lib/plan.js';
import type { Plan } from '../lib/plan.js';
import { getProfile } from '../lib/profile.js';
import { uploadCertificates, makeCertificates } from './certificates.js';
import { backup, restore, upgrade } from './upgrade.js';
import { openDashboard } from './dashboard.js';
import { deploy } from './deploy.js';
import { destroyAll, destroyHosts } from './destroy.js';
import { replaceVolume } from './new-volume.js';
import { terminateLeader } from './terminate.js';
import { inspect, showLeader, showLogs, openShell, showStatus } from './observe.js';
import { OperatorError } from './io.js';
import type { OperatorIo } from './io.js';

export const USAGE = `relevo-aws COMMAND [--cluster NAME] [--yes]

  deploy [--profile minimal|production] [--nodes 1|3|5] [--artefact FILE] [--plain]
         [--role NAME | --instance-profile NAME] [--instance-type TYPE] [--email ADDRESS]
         [--vpc ID --subnets ID,ID,ID]
                      creates or changes the cluster. --plain: without TLS. --role: all hosts use this
                      existing role, such as LabRole. --email: gets the alarms. --vpc: in an existing
                      network, with one subnet in each of three zones
  dashboard [--port 18080]
                      opens a tunnel to the dashboard, and prints its address
  status              shows all instances, and the state of the cluster
  leader              shows the leader
  terminate-leader    terminates the leader's instance while a client writes, and measures the failover
  inspect HOST        shows the keys and values on a node's disk, and explains its data files
  logs HOST [--follow]
                      shows the logs of a host
  shell HOST          opens a shell on a host, without SSH
  upgrade [--artefact FILE] [--roll-back]
                      upgrades one host at a time, the leader last
  certs               renews certificates that expire soon, and sends them to the hosts
  backup              makes a backup now, in the bucket
  restore URL         replaces the data with a backup
  new-volume NODE [--profile ...] [--nodes ...]
                      replaces a lost volume with an empty one: docs/runbooks/volume-lost.md
  destroy [--data]    deletes the hosts, and shows what remains and what it costs. --data: deletes
                      the volumes and the backups too

You need the command aws with credentials and a region. Certificates are in ./relevo-certificates, or in
--certificates DIR. Keep this directory, and keep it secret.
deploy, terminate-leader, restore, new-volume and destroy ask for confirmation, unless you add --yes.`;

const OPTIONS = {
  cluster: { type: 'string', default: 'relevo' },
  profile: { type: 'string', default: 'minimal' },
  nodes: { type: 'string', default: '3' },
  artefact: { type: 'string' },
  certificates: { type: 'string' },
  vpc: { type: 'string', default: '' },
  subnets: { type: 'string', default: '' },
  role: { type: 'string' },
  'instance-profile': { type: 'string', default: '' },
  'instance-type': { type: 'string', default: '' },
  email: { type: 'string' },
  port: { type: 'string', default: '18080' },
  data: { type: 'boolean', default: false },
  plain: { type: 'boolean', default: false },
  follow: { type: 'boolean', default: false },
  'roll-back': { type: 'boolean', default: false },
  yes: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const;

const parse = (argv: readonly string[]) =>
  parseArgs({ args: [...argv], options: OPTIONS, allowPositionals: true });

/** Throws an OperatorError on an invalid option. */
function parsePlan(values: ReturnType<typeof parse>['values']): Plan {
  const { cluster, profile, nodes, vpc, subnets } = values;
  if (values.role !== undefined && values['instance-profile'] !== '')
    throw new OperatorError('give either --role or --instance-profile');
  try {
    return createPlan(cluster, getProfile(profile), Number(nodes), parseNetwork(vpc, subnets), {
      instanceType: values['instance-type'],
      instanceProfile: values['instance-profile'],
    });
  } catch (error) {
    throw new OperatorError(error instanceof Error ? error.message : String(error));
  }
}

/**
 * Runs one command, and returns its exit status, which is 2 for wrong arguments. `directory` is the default of --certificates.
 * Rejects with an OperatorError if the command fails.
 */
export async function runOperator(
  argv: readonly string[],
  io: OperatorIo,
  directory: string,
): Promise<number> {
  let parsed;
  try {
    parsed = parse(argv);
  } catch (error) {
    io.print(`${error instanceof Error ? error.message : String(error)}\n\n${USAGE}`);
    return 2;
  }
  const { values, positionals } = parsed;
  const [command = '', ...args] = positionals;
  const { cluster, yes, artefact, role, email } = values;
  const [first = ''] = args;
  // Every command validates the plan, because the cluster's name becomes part of filters, where * would match other
  // clusters.
  const plan = parsePlan(values);
  const certificates = values.certificates ?? directory;

  const commands: Readonly<Record<string, { arity: number; run: () => Promise<unknown> }>> = {
    deploy: {
      arity: 0,
      run: () =>
        deploy(io, plan, { certificates, artefact, isPlain: values.plain, role, email }, yes),
    },
    dashboard: { arity: 0, run: () => openDashboard(io, cluster, values.port) },
    status: { arity: 0, run: () => showStatus(io, cluster) },
    leader: { arity: 0, run: () => showLeader(io, cluster) },
    'terminate-leader': { arity: 0, run: () => terminateLeader(io, cluster, yes) },
    inspect: { arity: 1, run: () => inspect(io, cluster, first) },
    logs: { arity: 1, run: () => showLogs(io, cluster, first, values.follow) },
    shell: { arity: 1, run: () => openShell(io, cluster, first) },
    upgrade: {
      arity: 0,
      run: () => upgrade(io, cluster, { artefact, isRollback: values['roll-back'] }),
    },
    certs: {
      arity: 0,
      run: async () => {
        await makeCertificates(io, plan, certificates);
        io.print(
          `${await uploadCertificates(io, plan, certificates)} certificate files sent to the hosts`,
        );
      },
    },
    backup: { arity: 0, run: () => backup(io, cluster) },
    restore: { arity: 1, run: () => restore(io, cluster, first, yes) },
    'new-volume': { arity: 1, run: () => replaceVolume(io, plan, first, yes) },
    destroy: {
      arity: 0,
      run: () => (values.data ? destroyAll : destroyHosts)(io, cluster, yes),
    },
  };
  const chosen = commands[command];
  if (values.help || chosen?.arity !== args.length) {
    io.print(USAGE);
    return values.help ? 0 : 2;
  }
  // Commands that run an interactive command return its status.
  const result = await chosen.run();
  return typeof result === 'number' ? result : 0;
}

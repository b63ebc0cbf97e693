/** Dispatches the commands. Wrong arguments print the usage, and exit with status 2. */
import { parseArgs } from 'node:util';
import { placeOf, planOf } from '../lib/plan.js';
import type { Plan } from '../lib/plan.js';
import { profileOf } from '../lib/profile.js';
import { giveCertificates, makeCertificates } from './certificates.js';
import { backup, restore, upgrade } from './upgrade.js';
import { dashboard } from './dashboard.js';
import { deploy } from './deploy.js';
import { destroyAll, destroyHosts } from './destroy.js';
import { newVolume } from './new-volume.js';
import { terminateLeader } from './terminate.js';
import { inspect, leader, logs, shell, status } from './observe.js';
import { Complaint } from './io.js';
import type { World } from './io.js';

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
  restore URL NAME    replaces the data with a backup; the cluster gets a new name
  new-volume NODE [--profile ...] [--nodes ...]
                      replaces a lost volume with an empty one: docs/runbooks/volume-lost.md
  destroy [--data]    deletes the hosts, and shows what remains and what it costs. --data: deletes
                      the volumes and the backups too

You need the command aws with credentials and a region. Certificates are in ./relevo-certificates, or in
--certificates DIR. Keep this folder, and keep it secret.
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

/** Throws a Complaint on an invalid option. */
function planFrom(values: ReturnType<typeof parse>['values']): Plan {
  const { cluster, profile, nodes, vpc, subnets } = values;
  if (values.role !== undefined && values['instance-profile'] !== '')
    throw new Complaint('give either --role or --instance-profile');
  try {
    return planOf(cluster, profileOf(profile), Number(nodes), placeOf(vpc, subnets), {
      instanceType: values['instance-type'],
      instanceProfile: values['instance-profile'],
    });
  } catch (error) {
    throw new Complaint(error instanceof Error ? error.message : String(error));
  }
}

/** `directory`: the default folder for certificates. Returns the exit status. */
export async function runOperator(
  argv: readonly string[],
  world: World,
  directory: string,
): Promise<number> {
  let parsed;
  try {
    parsed = parse(argv);
  } catch (error) {
    world.say(`${error instanceof Error ? error.message : String(error)}\n\n${USAGE}`);
    return 2;
  }
  const { values, positionals } = parsed;
  const [command = '', ...words] = positionals;
  const { cluster, yes, artefact, role, email } = values;
  const [one = '', two = ''] = words;
  // For every command: the name of the cluster becomes part of filters, in which * would match other clusters.
  const plan = planFrom(values);
  const certificates = values.certificates ?? directory;

  const commands: Readonly<Record<string, { words: number; run: () => Promise<unknown> }>> = {
    deploy: {
      words: 0,
      run: () =>
        deploy(world, plan, { certificates, artefact, isPlain: values.plain, role, email }, yes),
    },
    dashboard: { words: 0, run: () => dashboard(world, cluster, values.port) },
    status: { words: 0, run: () => status(world, cluster) },
    leader: { words: 0, run: () => leader(world, cluster) },
    'terminate-leader': { words: 0, run: () => terminateLeader(world, cluster, yes) },
    inspect: { words: 1, run: () => inspect(world, cluster, one) },
    logs: { words: 1, run: () => logs(world, cluster, one, values.follow) },
    shell: { words: 1, run: () => shell(world, cluster, one) },
    upgrade: {
      words: 0,
      run: () => upgrade(world, cluster, { artefact, isBack: values['roll-back'] }),
    },
    certs: {
      words: 0,
      run: async () => {
        await makeCertificates(world, plan, certificates);
        world.say(
          `${await giveCertificates(world, plan, certificates)} certificate files sent to the hosts`,
        );
      },
    },
    backup: { words: 0, run: () => backup(world, cluster) },
    restore: { words: 2, run: () => restore(world, cluster, one, two, yes) },
    'new-volume': { words: 1, run: () => newVolume(world, plan, one, yes) },
    destroy: {
      words: 0,
      run: () => (values.data ? destroyAll : destroyHosts)(world, cluster, yes),
    },
  };
  const chosen = commands[command];
  if (values.help || chosen?.words !== words.length) {
    world.say(USAGE);
    return values.help ? 0 : 2;
  }
  // Commands that run an interactive command return its status.
  const result = await chosen.run();
  return typeof result === 'number' ? result : 0;
}

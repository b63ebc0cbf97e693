/** The network namespaces of the hosts, each connected to one switch. They end with the namespaces of this process. */
import { mkdirSync } from 'node:fs';
import { run } from './command.js';
import { HARNESS_ADDRESS, type Host } from './hosts.js';

export const SWITCH = 'switch';
const NAMESPACES = '/run/netns';

export async function buildSwitch(hosts: readonly Host[]): Promise<void> {
  mkdirSync(NAMESPACES, { recursive: true });
  await run('ip', ['netns', 'add', SWITCH]);
  await batch(SWITCH, ['link add bridge0 type bridge', 'link set bridge0 up', 'link set lo up']);
  for (const host of hosts) await plug(host);
  await run('ip', [
    'link',
    'add',
    'harness',
    'type',
    'veth',
    'peer',
    'name',
    'harness',
    'netns',
    SWITCH,
  ]);
  await batch(SWITCH, ['link set harness master bridge0 up']);
  await run('ip', ['address', 'add', `${HARNESS_ADDRESS}/24`, 'dev', 'harness']);
  await run('ip', ['-batch', '-'], 'link set lo up\nlink set harness up\n');
}

/** Silently drops all packets from and to the host. Resolves with a function that connects it again. */
export async function isolate(name: string): Promise<() => Promise<void>> {
  await batch(SWITCH, [`link set ${cableOf({ name })} nomaster`]);
  return () => batch(SWITCH, [`link set ${cableOf({ name })} master bridge0`]);
}

/** The command that runs what follows it on a host. It becomes that program: the process id stays. */
export function enter(host: string): readonly string[] {
  return ['nsenter', `--net=${NAMESPACES}/${host}`];
}

export function inside(host: string, program: string, args: readonly string[]): Promise<string> {
  const [first = '', ...rest] = [...enter(host), program, ...args];
  return run(first, rest);
}

/** The switch's end of the host's cable. */
export const cableOf = ({ name }: Pick<Host, 'name'>): string => `to-${name}`;

async function plug(host: Host): Promise<void> {
  await run('ip', ['netns', 'add', host.name]);
  await batch(SWITCH, [
    `link add ${cableOf(host)} type veth peer name eth0 netns ${host.name}`,
    `link set ${cableOf(host)} master bridge0 up`,
  ]);
  await batch(host.name, [
    `address add ${host.address}/24 dev eth0`,
    'link set eth0 up',
    'link set lo up',
  ]);
}

async function batch(host: string, lines: readonly string[]): Promise<void> {
  await run('ip', ['-n', host, '-batch', '-'], `${lines.join('\n')}\n`);
}

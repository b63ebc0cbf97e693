/** Faults with a fixed victim, such as the leader. They need a healthy system, so they can't overlap. */
import { cp, rename, rm } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import type { InflictRequest } from '#proto/generated/relevo/v1/observe.js';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import type { Machine } from '../hosts/machine.js';
import { inside, isolate } from '../hosts/switch.js';
import { cutFromNodes } from '../procedures/cut-off-proxy.js';
import { nodeThatIs, procedure, victims, type Fault, type Role, type World } from './fault.js';

type Breakage = InflictRequest['fault'];

/** Longer than an election. */
const LASTS_MS = 5_000;
const DOWN_MS = 1_000;
const RESET_PERCENT = 3;
const HANGING_DISK: Breakage = { $case: 'breakDisk', value: { how: 'stalls' } };
/** The node still gets requests and executes them, and the other nodes still hear it. */
const CUT_FROM_PROXIES: Breakage = { $case: 'cutLink', value: { to: 0, cut: true } };

export const AIMED_FAULTS = {
  'kill-leader': ending('leader', (machine) => machine.kill()),
  'stop-leader': ending('leader', (machine) => machine.stop()),
  'kill-follower': ending('follower', (machine) => machine.kill()),
  'kill-proxy': ending('proxy', (machine) => machine.kill()),
  'freeze-leader': lasting('leader', freeze),
  'older-follower-disk': procedure(restoreOlderDisk),
  'hang-leader-disk': broken('leader', HANGING_DISK),
  'hang-follower-disk': broken('follower', HANGING_DISK),
  'leader-unheard-by-proxies': broken('leader', CUT_FROM_PROXIES),
  'follower-unheard-by-proxies': broken('follower', CUT_FROM_PROXIES),
};

/** The leader loses its network, and its process continues. */
export const isolateLeader: Fault = {
  ...lasting('leader', ({ name }) => isolate(name)),
  needs: ['network'],
};

/** These make sense with one proxy, which the library must do without. */
export const PROXY_FAULTS = {
  'stop-proxy': ending('proxy', (machine) => machine.stop()),
  'freeze-proxy': lasting('proxy', freeze),
  'isolate-proxy': { ...lasting('proxy', ({ name }) => isolate(name)), needs: ['network'] },
  'proxy-loses-nodes': {
    ...lasting('proxy', ({ name }, { system }) => cutFromNodes(name, system)),
    needs: ['network'],
  },
} satisfies Record<string, Fault>;

/** The host of the first node answers some packets from clients with a TCP reset, for the seconds of the case. */
export const resetEtcd: Fault = {
  ...procedure(async ({ system, row, problems }) => {
    const nft = (command: string): Promise<string> =>
      inside(system.nodes[0]?.name ?? '', 'nft', [command]);
    const [, port = ''] = system.nodeAddresses[0]?.split(':') ?? [];
    await nft(
      'add table inet resets; add chain inet resets input { type filter hook input priority 0; }; ' +
        `add rule inet resets input iif eth0 tcp dport ${port} numgen random mod 100 < ${RESET_PERCENT} counter reject with tcp reset`,
    );
    await pause(row.seconds * 1_000);
    const resets = Number(/counter packets (\d+)/.exec(await nft('list ruleset'))?.[1] ?? 0);
    await nft('flush ruleset');
    if (resets === 0) problems.push('no connection was reset');
    return `${resets} resets`;
  }),
  needs: ['network'],
};

/** The process starts again only after writes have succeeded without it. */
function ending(role: Role | 'proxy', end: (machine: Machine) => Promise<void>): Fault {
  const nextVictim = victims(role);
  return {
    holdsMs: [DOWN_MS, DOWN_MS],
    strike: async ({ system, load }) => {
      const victim = await nextVictim(system);
      if (victim === undefined) return null;
      await end(victim);
      const heal = async (): Promise<void> => {
        await load.untilWritesSucceed();
        await victim.start();
      };
      return { text: victim.name, heal };
    },
  };
}

/** `begin` returns the function that heals. */
function lasting(
  role: Role | 'proxy',
  begin: (victim: Machine, world: World) => Promise<() => Promise<void>>,
): Fault {
  const nextVictim = victims(role);
  return {
    holdsMs: [LASTS_MS, LASTS_MS],
    strike: async (world) => {
      const victim = await nextVictim(world.system);
      if (victim === undefined) return null;
      return { text: victim.name, heal: await begin(victim, world) };
    },
  };
}

function freeze({ process }: Machine): Promise<() => Promise<void>> {
  process.pause();
  return Promise.resolve(() => {
    process.resume();
    return Promise.resolve();
  });
}

/** The node injects the fault itself. */
function broken(role: Role, breakage: Breakage): Fault {
  const fault = lasting(role, async ({ name }, { system }) => {
    const observer = new NodeObserver(system.cluster.node(name).address, null);
    await observer.inflict(breakage);
    return async () => {
      await observer.inflict({ $case: 'heal', value: {} });
      observer.close();
    };
  });
  return { ...fault, needs: ['breakable'] };
}

/** As after the restore of a volume: the follower no longer has the entries that it confirmed in the last second. */
async function restoreOlderDisk({ system }: World): Promise<string> {
  const follower = await nodeThatIs('follower', system);
  const { dataDirectory } = system.cluster.node(follower.name);
  const copy = `${dataDirectory}-older`;
  // The copy of a stopped node has no lock, so the node can use it at once.
  await follower.stop();
  await cp(dataDirectory, copy, { recursive: true });
  await system.recover();
  await pause(DOWN_MS);
  await follower.kill();
  await rm(dataDirectory, { recursive: true });
  await rename(copy, dataDirectory);
  await follower.start();
  await pause(LASTS_MS);
  return follower.name;
}

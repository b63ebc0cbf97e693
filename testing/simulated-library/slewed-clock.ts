/**
 * Cuts a holder off from a healthy cluster, while its clock is slow or the cluster's is fast. The holder must give
 * up before the cluster ends its lease, so that no two programs believe at the same true time that they own something.
 */
import { once } from 'node:events';
import { RelevoError } from '#library/error.js';
import { Relevo } from '#library/relevo.js';
import type { LeaseId } from '#library/types.js';
import { passwordOf } from '#simulator/cluster/etcd-api/users.js';
import { Host } from './host.js';
import { SLEW, type LibraryWorld } from './world.js';

const NAME = 'last-run/slewed';
/** With a shorter time, the leader's pause between two checks would hide an overlap. */
const TTL_SECONDS = 4;
const SCENE_MS_MAX = 60_000;

interface Claim {
  readonly lease: LeaseId;
  /** Resolves when the program no longer believes that it is the owner. */
  readonly ended: Promise<unknown>;
}

/** The ways to own something. Each waits until the earlier owner is gone. */
const CLAIMS: readonly ((client: Relevo) => Promise<Claim>)[] = [
  async (client) => {
    const { lease, signal } = await client.lock(NAME, { ttl: TTL_SECONDS });
    return { lease, ended: once(signal, 'abort') };
  },
  async (client) => {
    const { lease, signal } = await client.election(NAME).campaign('', { ttl: TTL_SECONDS });
    return { lease, ended: once(signal, 'abort') };
  },
];

/** Uses the host numbers from `firstHost` on. */
export async function cutOffHolder(world: LibraryWorld, firstHost: number): Promise<void> {
  const { random } = world;
  const holder = new Host(world, firstHost, 'holder', world.isFast ? 1 : 1 - SLEW);
  const heir = new Host(world, firstHost + 1, 'heir');
  const claim = random.pick(CLAIMS);
  const cutOff = (): void => {
    holder.say('is cut off');
    for (const { number } of [...world.nodes, ...world.proxies]) {
      world.network.cut(number, holder.number);
      world.network.cut(holder.number, number);
    }
  };

  let believed: LeaseId | null = null;
  let running = 0;
  const play = (host: Host, script: (client: Relevo) => Promise<void>): void => {
    running += 1;
    host.spawn(0, async () => {
      const client = connect(host);
      // The administrator may just have changed the password.
      await script(client).catch((error: unknown) => {
        if (!(error instanceof RelevoError && host.wasLoginRefused)) throw error;
      });
      await client.close(0);
      running -= 1;
    });
  };
  const believe = async ({ lease, ended }: Claim): Promise<void> => {
    believed = lease;
    await ended;
    believed = null;
    holder.say('gives up');
    world.note(world.isFast ? 'holder leaves a fast cluster' : 'slow holder gives up');
  };

  play(holder, async (client) => {
    if (random.chance(0.3)) {
      // Not even the first keep-alive arrives.
      const { lease } = await client.lease.grant(TTL_SECONDS);
      cutOff();
      await believe({ lease, ended: client.lease.keepAlive(lease).ended });
      const exists = world.reference.leases.some((each) => each.lease === lease);
      world.check('a holder gives up before its lease ends', exists, `lease ${lease}`);
      return;
    }
    const own = await claim(client);
    holder.spawn(random.pick([0, random.below(2_000)]), cutOff);
    play(heir, async (other) => {
      await claim(other);
      world.check('no two holders at the same time', believed === null, `lease ${believed}`);
    });
    await believe(own);
  });

  await world.advance(SCENE_MS_MAX, () => running === 0);
  world.check('a holder that is cut off is replaced', running === 0, `${running} still wait`);
}

function connect(host: Host): Relevo {
  const { proxies, plan } = host.world;
  const user = plan.hasUsers === true ? { name: 'ada', password: passwordOf('ada') } : undefined;
  return new Relevo(
    proxies.map(({ name }) => name),
    { user },
    host,
  );
}

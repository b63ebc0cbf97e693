/** A host loses its power or its network: all its packets are dropped, and no connection is closed. */
import { setTimeout as pause } from 'node:timers/promises';
import { isBackingOff, linksOf, socketsOf } from '../hosts/connections.js';
import { isolate } from '../hosts/switch.js';
import { victims, type Fault, type Role, type World } from './fault.js';

/** A failure detector would take a much shorter silence for a delay, and become more patient. */
const AWAY_MS = 2_000;
/** Reading the sockets takes processor time from the system. */
const POLL_MS = 150;
const POLLS_MAX = 100;

export const VANISHING = {
  'vanish-leader': vanishing('leader'),
  'vanish-follower': vanishing('follower'),
  'vanish-proxy': vanishing('proxy'),
};

/** It is healed only when all connections work again, and no call still waits because of it. */
function vanishing(role: Role | 'proxy'): Fault {
  const nextVictim = victims(role);
  return {
    needs: ['network'],
    holdsMs: [AWAY_MS, AWAY_MS],
    strike: async (world) => {
      const { row, system, load } = world;
      const victim = await nextVictim(system);
      if (victim === undefined) return null;
      const links = linksOf(socketsOf(system.machines.map(({ process }) => process)));
      const resume = row.rest > 0 ? load.rest() : null;
      await pause(row.rest * 1_000 + POLL_MS);
      const reconnect = await isolate(victim.name);
      resume?.();
      const heal = async (): Promise<void> => {
        await reconnect();
        await Promise.all([untilConnected(world, links), load.untilEveryCallerContinues()]);
      };
      return { text: victim.name, heal };
    },
  };
}

/** `links`: those that nodes and proxies had before. A client need not return to a proxy that it has left. */
async function untilConnected(
  { system, load, problems }: World,
  links: ReadonlySet<string>,
): Promise<void> {
  for (let polls = 0; polls < POLLS_MAX; polls += 1) {
    await pause(POLL_MS);
    const sockets = socketsOf(system.machines.map(({ process }) => process));
    const current = linksOf(sockets);
    if (sockets.some(isBackingOff) || [...links].some((link) => !current.has(link))) continue;
    if (!socketsOf(load.processes).some(isBackingOff)) return;
  }
  problems.push(`${(POLLS_MAX * POLL_MS) / 1_000} s after a host came back, a connection had not`);
}

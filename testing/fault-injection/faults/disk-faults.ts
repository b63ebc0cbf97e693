/** Disks that are slow, full, or fail. */
import { injectDiskFault, type DiskFault } from '../hosts/disk-tracer.js';
import type { Machine } from '../hosts/machine.js';
import { takeNode, type Fault, type ActiveFault, type World } from './fault.js';
import { poll } from '#tools/cluster/index.js';

/** A node ends within this time after a write has failed. A node that writes nothing does not end. */
const END_MS_MAX = 1_500;

/** Every write and sync takes 20 to 300 ms more. */
export const slowDisk: Fault = {
  needs: ['strace'],
  holdsMs: [1_500, 6_000],
  strike: async (world) => inject(world, { kind: 'slow', ms: world.random.integer(20, 300) }),
};

/** Longer than a leader waits for its own disk (DISK_STALL). */
export const stalledDisk: Fault = {
  needs: ['strace'],
  holdsMs: [3_000, 6_000],
  strike: async (world) => inject(world, { kind: 'slow', ms: world.random.integer(2_200, 4_000) }),
};

/** The next write or sync fails: the node must stop, and replay. */
export const failingDisk: Fault = {
  needs: ['strace'],
  holdsMs: [500, 3_000],
  strike: async (world) =>
    inject(world, { kind: 'fails', error: world.random.chance(0.7) ? 'EIO' : 'ENOSPC' }),
};

/** The disk has no free space for a while. */
export const fullDisk: Fault = {
  needs: ['disk'],
  holdsMs: [500, 4_000],
  strike: async (world) => {
    const machine = await takeNode(world);
    const volume = machine?.disk?.volume;
    if (machine === null || volume === undefined) return null;
    machine.excuse = 'its disk is full';
    await volume.fill();
    return {
      text: machine.name,
      heal: async () => {
        await volume.empty();
        // The node would soon start again by itself. An operator may be faster.
        await machine.stop();
        await revive(world, machine);
      },
    };
  },
};

async function inject(world: World, fault: DiskFault): Promise<ActiveFault | null> {
  const machine = await takeNode(world);
  const pid = machine?.process.pid ?? null;
  if (machine === null || pid === null) return null;
  const text =
    fault.kind === 'slow' ? `${machine.name} ${fault.ms} ms` : `${machine.name} ${fault.error}`;
  machine.excuse = `its disk was made to be ${text}`;
  const letGo = await injectDiskFault(pid, fault);
  return {
    text,
    heal: async () => {
      await letGo();
      // The node may be about to end. It must have ended before it can start again.
      if (fault.kind === 'fails') {
        await poll(END_MS_MAX, () => machine.process.exit);
        await machine.stop();
      }
      await revive(world, machine);
    },
  };
}

async function revive(world: World, machine: Machine): Promise<void> {
  await machine.start();
  machine.excuse = null;
  world.budget.release(machine);
}

/** Disk faults: slow, hanging, full and failing disks, and damaged or lost files. */
import type { SimulatedNode } from '../node/node.js';
import type { Random } from '../random.js';
import type { FaultContext } from './fault-context.js';

type Ailment = 'slow-disk' | 'stall-disk' | 'full-disk' | 'failing-disk';

/** The disk operations that a fault may fail. Null stands for any operation. */
const FAILING_OPERATIONS = [
  null,
  'append-sync',
  'append',
  'sync',
  'write-file',
  'rename',
  'truncate',
  'sync-directory',
] as const;

export function diskStrikes(context: FaultContext) {
  return {
    'slow-disk': (random: Random) => ail(context, 'slow-disk', random),
    'stall-disk': (random: Random) => ail(context, 'stall-disk', random),
    'full-disk': (random: Random) => ail(context, 'full-disk', random),
    'failing-disk': (random: Random) => ail(context, 'failing-disk', random),
    rot: (random: Random) => lose(context, 'rot', random),
    wipe: (random: Random) => lose(context, 'wipe', random),
    'new-disk': (random: Random) => replaceDisk(context, random),
  };
}

function ail({ targets, add, say }: FaultContext, kind: Ailment, random: Random): void {
  const { name, number, disk } = random.pick(targets.nodes);
  say(`${name}: ${kind}`);
  if (kind === 'slow-disk') disk.slow(random.pick([5, 50, 500]));
  else if (kind === 'stall-disk') disk.stall(random.exponential(1_500));
  else if (kind === 'full-disk') disk.fill();
  else disk.failNext('failed', random.pick(FAILING_OPERATIONS));
  const well = { type: 'disk-well', process: number } as const;
  if (kind !== 'stall-disk') add(random.exponential(2_000), well);
}

/** Damages or erases a node's directory. If the node is lost by this, a new one replaces it. */
function lose({ world, targets, add }: FaultContext, kind: 'rot' | 'wipe', random: Random): void {
  const { nodes, losses, operator } = targets;
  const node = random.pick(nodes);
  if (!losses.mayLose(node) || !operator.canReplace()) return;
  if (isStarting(node)) return;
  if (kind === 'wipe' && !targets.isKnown(node)) return;
  node.losePower();
  const restart = { type: 'restart', process: node.number } as const;
  if (kind === 'wipe') {
    world.count('disk wiped');
    targets.lost(node);
    node.wipe();
    operator.replace(node);
  } else if (node.spoil()) {
    world.count('file rotten');
    targets.lost(node);
  }
  add(random.exponential(500), restart);
}

/** Erases a node's directory. The operator brings the node back under its own id (`relevo member replace`). */
function replaceDisk({ targets, add }: FaultContext, random: Random): void {
  const node = random.pick(targets.nodes);
  if (!targets.losses.mayLose(node) || isStarting(node) || !targets.isKnown(node)) return;
  if (!targets.operator.renew(node)) return;
  node.losePower();
  targets.lost(node);
  node.wipe();
  add(random.exponential(500), { type: 'restart', process: node.number });
}

function isStarting({ state, replica }: SimulatedNode): boolean {
  return state === 'up' && replica === null;
}

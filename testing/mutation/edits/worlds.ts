/** The entry of the copy of the simulator that `build.ts` mutates. */
import { runWithDivergedNode } from '#simulator/cluster/experiments/diverged-node.js';
import { run, type RunOptions } from '#simulator/cluster/index.js';
import { etcdWire } from '#simulator/over-etcd/wire.js';
import { runOverEtcd } from '#simulator/over-etcd/world.js';
import { runRollout } from '#simulator/rollout/run.js';
import type { Plan } from '#simulator/rollout/world.js';
import { runLibrary } from '#testing/simulated-library/run.js';

export type Course =
  | RunOptions
  | 'over etcd'
  | 'library'
  | 'diverged node'
  | { readonly service: Partial<Plan> };

/** Runs one seed. Returns the report of the violation, or null. */
export async function violationOf(seed: number, course: Course = {}): Promise<string | null> {
  if (course === 'library') return (await runLibrary(seed)).violation;
  if (course === 'diverged node') return runWithDivergedNode(seed);
  if (course === 'over etcd') return runOverEtcd(seed, { wire: etcdWire, note: () => undefined });
  if ('service' in course) return runRollout(seed, () => undefined, course.service);
  const { failure } = run(seed, course);
  // The stack is left out, because the name of a function could match a symptom.
  return failure && `${failure.property}: ${failure.reason.replace(/\n\s+at .*/g, '')}`;
}

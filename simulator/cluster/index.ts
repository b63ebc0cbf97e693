/** Simulates whole clusters. Each seed determines one run. */
export { run, runPlan } from './run.js';
export type { RunOptions } from './run.js';
export type { FaultKind } from './faults/kinds.js';
export type { WorldRules } from './state-machines.js';
export { drawPlan } from './draw-plan.js';
export type { Plan, PlanOverrides } from './plan.js';
export { shrink } from './shrink.js';
export { complaintOf } from './experiments/one-fault.js';
export { SOMETIMES } from './sometimes.js';
export { Tally } from './tally.js';
export { World } from './world.js';
export { Trace } from './trace.js';
export { SimulatedDisk } from './disk/disk.js';
export {
  BENCH_EXPECTATION,
  commandBody,
  commands,
  recoverWithLines,
  StorageHarness,
} from './storage-harness.js';
export type { RecoveredWithLines } from './storage-harness.js';

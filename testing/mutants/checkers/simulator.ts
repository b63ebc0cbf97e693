/** Attempts of the simulator: a seed, or a plan that was kept. */
import {
  drawPlan,
  runPlan,
  shrink,
  type Plan,
  type RunFailure,
} from '../../../simulator/cluster/index.js';
import { productionWire } from '../../../simulator/cluster/wire.js';
import type { Finding, SimulatorHunt } from '../../../simulator/mutants/bug.js';

export function trySeed({ rules, course }: SimulatorHunt, seed: number): Finding | null {
  return findingOf(runPlan(drawPlan(seed, course), { wire: productionWire, rules }).failure);
}

/** The default is the production rules. */
export function tryPlan(plan: Plan, hunt: SimulatorHunt | null): Finding | null {
  const rules = hunt === null ? {} : { rules: hunt.rules };
  const found = findingOf(runPlan(plan, { wire: productionWire, ...rules }).failure);
  return found !== null && isForWantOfCalls(plan, found) ? null : found;
}

/** Shrinking may remove all the calls that must succeed at the end. That is not a failure of the cluster. */
function isForWantOfCalls({ calls }: Plan, { property, reason }: Finding): boolean {
  return calls !== null && property === 'NotServing' && reason.includes('calls open at: nobody');
}

/** The shrunk plan of a seed that finds the bug; null if the seed does not find it. */
export function shortest(
  { rules, course }: SimulatorHunt,
  seed: number,
  runs: number,
): Plan | null {
  const options = { wire: productionWire, rules, runsMax: runs };
  return shrink(drawPlan(seed, course), options)?.plan ?? null;
}

/** Details that a reader of the trace does not need. */
const DETAIL = /^.{11} .{7} {4}/;
/** Keep this many lines of details before the end, where the failure happens. */
const DETAILS_KEPT = 60;

export function planTrace(plan: Plan, { rules }: SimulatorHunt): string[] {
  const lines: string[] = [];
  const sink = (line: string): void => {
    lines.push(line);
  };
  const { failure } = runPlan(plan, { wire: productionWire, rules, sink });
  const from = lines.length - DETAILS_KEPT;
  const told = lines.filter((line, at) => at >= from || !DETAIL.test(line));
  return [...worldOf(plan), ...told, `broken: ${findingOf(failure)?.reason ?? 'nothing'}`];
}

function worldOf(plan: Plan): string[] {
  const { nodes, spares, proxies, clients, callersPerClient, readersPerNode, strikes } = plan;
  const calls = plan.calls === null ? 'all calls' : `${plan.calls.length} calls`;
  return [
    `a world of ${nodes} nodes and ${spares} spare ones, ${proxies} proxies, ${clients} clients with ` +
      `${callersPerClient} callers each, ${readersPerNode} readers at each node; ${calls}`,
    `election timeouts of ${plan.electionTimeoutMsMin} to ${plan.electionTimeoutMsMax} ms, ` +
      `messages lost ${percent(plan.lossChance)}, doubled ${percent(plan.duplicateChance)}, ` +
      `out of order ${percent(plan.strayChance)}`,
    `faults: ${strikes.map(({ at, kind }) => `${kind} at ${at.toFixed(0)} ms`).join(', ') || 'none'}`,
    'time in ms, who, what; lines that are set in tell messages, of the last steps alone',
  ];
}

const percent = (chance: number): string => `${(100 * chance).toFixed(0)} %`;

function findingOf(failure: RunFailure | null): Finding | null {
  if (failure === null) return null;
  const { property, reason } = failure;
  // The rest of the message is the position in the code.
  const text = reason.split('\n').filter((line) => !/^\s+at /.test(line));
  return { property, reason: text.join('\n') };
}

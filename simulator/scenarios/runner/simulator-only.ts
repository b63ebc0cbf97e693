/**
 * Decides whether a scenario needs the simulator. Real processes cannot use a mutant or lose unsynced writes, for
 * example. `npm run scenario` uses this to choose where a scenario runs.
 */
import type { Scenario, Statement } from '../language/syntax.js';

/** Returns why the scenario cannot run on real processes, or null if it can. */
export function whySimulatorOnly({ rule, settings, steps }: Scenario): string | null {
  if (rule !== null) return `only the simulator can switch off the rule "${rule.name}"`;
  if (settings.unbatched) return 'only the simulator can switch off batches';
  if (settings.linkMs !== null || settings.diskMs !== null) {
    return 'the scenario sets the speed of links and disks, which only the simulator can do';
  }
  const statement = steps.flatMap((step) => step.statements).find(needsSimulator);
  return statement === undefined ? null : `only the simulator can do "${statement.text}"`;
}

function needsSimulator({ command }: Statement): boolean {
  if (command.type === 'call') return command.call.once === true;
  if (command.type === 'node') return command.verb === 'lose-power';
  const condition =
    command.type === 'until' || command.type === 'expect' ? command.condition : null;
  // Real processes report neither invariants nor single messages.
  return condition !== null && ['broken', 'sound', 'sending'].includes(condition.type);
}

/**
 * Runs one scenario on real processes, for `npm run scenario` and the end-to-end tests. It passes each request of the
 * runner to a `ProcessStage`, and stops the processes at the end, also after an error.
 */
import {
  runScenario,
  type RunObserver,
  type Scenario,
  type ScenarioRunRecord,
} from '#simulator/scenarios/index.js';
import { ProcessStage, type ProcessStageOptions } from './process-stage.js';

/** Multiplies the time limits of the simulator, because real hosts may be busy. */
const TIMEOUT_FACTOR = 3;

export async function runOnProcesses(
  scenario: Scenario,
  options: ProcessStageOptions & { readonly observer?: RunObserver },
): Promise<ScenarioRunRecord> {
  const stage = new ProcessStage(options);
  const { fast, observer } = options;
  const run = runScenario(scenario, {
    ruleOff: false,
    fast,
    timeoutFactor: TIMEOUT_FACTOR,
    ...(observer !== undefined && { observer }),
  });
  try {
    let turn = run.next();
    while (turn.done !== true) turn = run.next(await stage.answer(turn.value));
    return turn.value;
  } finally {
    await stage.close();
  }
}

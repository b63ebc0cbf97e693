/** Runs one scenario on real processes. */
import {
  perform,
  type RunObserver,
  type ScenarioRunRecord,
  type Scenario,
} from '../../../simulator/scenarios/language/index.js';
import { ProcessStage, type ProcessStageOptions } from './process-stage.js';

/** Multiplies the time limits of the simulator, because real hosts may be busy. */
const PATIENCE = 3;

export async function runOnProcesses(
  scenario: Scenario,
  options: ProcessStageOptions & { readonly observer?: RunObserver },
): Promise<ScenarioRunRecord> {
  const stage = new ProcessStage(options);
  const { fast, observer } = options;
  const performance = perform(scenario, {
    ruleOff: false,
    fast,
    patience: PATIENCE,
    ...(observer !== undefined && { observer }),
  });
  try {
    let turn = performance.next();
    while (turn.done !== true) turn = performance.next(await stage.answer(turn.value));
    return turn.value;
  } finally {
    await stage.close();
  }
}

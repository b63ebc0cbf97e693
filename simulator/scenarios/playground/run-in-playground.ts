/** Runs a whole scenario in the playground. */
import {
  perform,
  type ScenarioRunOptions,
  type ScenarioRunRecord,
  type Scenario,
} from '../language/index.js';
import { PlaygroundStage, type PlaygroundStageOptions } from './playground-stage.js';

export function runInPlayground(
  scenario: Scenario,
  options: ScenarioRunOptions,
  stage: PlaygroundStageOptions,
): ScenarioRunRecord {
  const playing = new PlaygroundStage(stage);
  const performance = perform(scenario, options);
  let turn = performance.next();
  while (turn.done !== true) turn = performance.next(playing.answer(turn.value));
  return turn.value;
}

/** This is not part of `npm test`, which must still pass after a student has changed the starting files. */
import { EXERCISE_NAMES, EXERCISES } from '../../../simulator/exercises/catalogue.js';
import { exerciseRules } from '../../../simulator/exercises/recording.js';
import { rulesOf } from '../../../simulator/mutants/rules.js';
import {
  parseScenario,
  parseTexts,
  PlaygroundStage,
  splitLesson,
} from '../../../simulator/scenarios/index.js';
import { grade } from '../grade.js';
import { compileExercise, exerciseFile, loadExercise } from '../loader.js';
import { SOLUTIONS, toCode } from './solutions.js';

describe.each(EXERCISE_NAMES)('the exercise %s', (name) => {
  test.each(SOLUTIONS[name].right)('%s passes', (body) => {
    expect(grade(name, toCode(name, body))).toEqual({ mistake: null, counterExample: null });
  });

  test('the starting file fails, and its lesson shows the same run without the code', () => {
    const code = compileExercise(exerciseFile(name));
    const { mistake, counterExample: failure } = grade(name, code);
    expect(mistake).not.toBeNull();
    expect(failure).not.toBeNull();
    expect(failure?.observed).not.toContain('Violated property');
    const { scenario, texts } = splitLesson(failure?.lesson ?? '');
    expect(parseTexts(name, texts ?? '').steps.size).toBe(failure?.story.length);
    const play = (resolve: typeof rulesOf) => {
      const stage = new PlaygroundStage({ resolve, sha256: () => '' });
      expect(stage.run(parseScenario(name, scenario), { ruleOff: true, fast: true }).passed).toBe(
        true,
      );
      return stage.playground.feed();
    };
    expect(play(rulesOf)).toEqual(
      play(() => exerciseRules(EXERCISES[name].rules(loadExercise(name, code).ask))),
    );
  });
});

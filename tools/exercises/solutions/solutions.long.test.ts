/** This is not part of `npm test`, which must still pass after a student has changed the starting files. */
import { EXERCISE_NAMES, EXERCISES } from '#simulator/exercises/catalogue.js';
import { exerciseRules } from '#simulator/exercises/recording.js';
import { rulesOf } from '#simulator/mutants/rules.js';
import {
  parseScenario,
  parseTexts,
  PlaygroundStage,
  splitLesson,
} from '#simulator/scenarios/index.js';
import { IS_FULL_SIZE } from '#testing/jest/size.js';
import { grade } from '../grade.js';
import { compileExercise, exerciseFile, loadExercise } from '../loader.js';
import { SOLUTIONS, toCode } from './solutions.js';

describe.each(EXERCISE_NAMES)('the exercise %s', (name) => {
  // solutions.test.ts tries all of them on the inputs.
  test.each(IS_FULL_SIZE ? SOLUTIONS[name].right : SOLUTIONS[name].right.slice(0, 1))(
    '%s passes',
    (body) => {
      expect(grade(name, toCode(name, body))).toEqual({ mistake: null, counterExample: null });
    },
  );

  test('the starting file fails, and its lesson shows the same run without the code', () => {
    const code = compileExercise(exerciseFile(name));
    const { mistake, counterExample: failure } = grade(name, code);
    expect(mistake).not.toBeNull();
    expect(failure).not.toBeNull();
    expect(failure?.observed).not.toContain('Violated property');
    const { scenario, texts } = splitLesson('lesson', failure?.lesson ?? '');
    expect(parseTexts(name, texts ?? '').steps.size).toBe(failure?.descriptions.length);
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

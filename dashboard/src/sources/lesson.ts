/**
 * Prepares a lesson in the worker. It runs the whole scenario once, at full speed, and notes where each step begins and
 * ends. The worker then replays the recorded script at the speed that the user chooses.
 */
import { isRecording } from '#simulator/exercises/recording.js';
import { RULES_OFF, rulesOf } from '#simulator/mutants/rules.js';
import { Playground, type MessageInFlight, type Script } from '#simulator/playground/index.js';
import {
  parseScenario,
  PlaygroundStage,
  ScenarioError,
  type Step,
} from '#simulator/scenarios/index.js';
import { selectArrows } from './arrows.js';
import type { LessonStep } from './messages.js';

const RULE_EXAMPLES = 5;
const FNV_OFFSET_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

export interface RecordedLesson {
  readonly steps: readonly LessonStep[];
  readonly script: Script;
  /** The times of the events in the feed. */
  readonly eventsMs: readonly number[];
}

/** With `ruleOff`, the nodes break the Raft rule that the lesson is about. Throws if the scenario text is invalid. */
export function recordLesson(name: string, text: string, ruleOff: boolean): RecordedLesson {
  const stage = new PlaygroundStage({ resolve: rulesOf, sha256: fingerprint });
  const actionsBeforeStep: number[] = [];
  const observer = {
    stepBegins: () => actionsBeforeStep.push(stage.playground.moment.actions),
  };
  const scenario = parseScenario(name, text);
  if (scenario.rule !== null) checkRule(name, text, scenario.rule.name);
  const run = stage.run(scenario, { ruleOff, fast: true, observer });
  const { script } = stage.playground;
  const calls = stage.playground.calls();
  const messages = scenario.steps.some(({ picture }) => picture.arrows.length > 0)
    ? collectMessages(script)
    : [];
  const actionsBefore = (index: number): number =>
    actionsBeforeStep[index] ?? script.actions.length;
  const violationIndex = scenario.steps.findIndex(
    (step) => expectsViolation(step) || step === scenario.steps.at(-1),
  );
  const steps = scenario.steps.flatMap(({ id, picture }, index): LessonStep[] => {
    const record = run.steps[index];
    if (record === undefined || picture.parts.includes('nothing')) return [];
    // The cluster keeps running while the learner has the controls.
    const endedMs = picture.parts.includes('controls') ? Infinity : record.endedMs;
    return [
      {
        id,
        picture,
        passed: record.passed,
        began: { atMs: record.beganMs, actions: actionsBefore(index) },
        ended: { atMs: endedMs, actions: actionsBefore(index + 1) },
        arrows: selectArrows(messages, calls, picture, record),
        showsViolation: index >= violationIndex,
        failure: record.statements
          .filter(({ verdict }) => verdict === 'failed')
          .map(({ text, description }) => `${text}: ${description}`)
          .join(' '),
      },
    ];
  });
  const eventsMs = stage.playground.feed().map(({ atMs }) => atMs);
  return { steps, script, eventsMs };
}

/** The parser does not know the names of the rules. */
function checkRule(name: string, text: string, rule: string): void {
  const known = RULES_OFF.map((each) => each.name);
  if (isRecording(rule) || known.includes(rule)) return;
  const line = text.split('\n').findIndex((each) => /^\s*rule\s/.test(each)) + 1;
  const similar = known.filter((each) => each.startsWith(rule.slice(0, 3)));
  const examples = (similar.length > 0 ? similar : known).slice(0, RULE_EXAMPLES).join(', ');
  throw new ScenarioError(
    `${name}.scenario`,
    line,
    1,
    `a rule, such as ${examples}`,
    JSON.stringify(rule),
  );
}

const expectsViolation = ({ statements }: Step): boolean =>
  statements.some(({ command }) => 'condition' in command && command.condition.type === 'broken');

/** Replays a script event by event, and returns all its messages in the order of sending. */
function collectMessages(script: Script): readonly MessageInFlight[] {
  const playground = new Playground(script.start, rulesOf);
  const messages = new Map<string, MessageInFlight>();
  while (playground.events < script.events) {
    const action = script.actions[playground.moment.actions];
    if (action?.at === playground.events) playground.redo(action);
    else playground.step();
    for (const message of playground.messages()) {
      const { kind, from, to, sentMs, dueMs } = message;
      // The state of the link when the message is due decides whether it arrives.
      if (dueMs >= playground.atMs) messages.set(`${kind} ${from} ${to} ${sentMs}`, message);
    }
  }
  return [...messages.values()];
}

/** Scenarios only compare hashes, so FNV-1a can replace SHA-256, which browsers offer only asynchronously. */
function fingerprint(text: string): string {
  let hash = FNV_OFFSET_BASIS;
  for (let index = 0; index < text.length; index += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(index), FNV_PRIME) >>> 0;
  }
  return hash.toString(16).padStart(8, '0');
}

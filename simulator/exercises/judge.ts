/**
 * Judges a student's rule by the behaviour of simulated clusters that use it. The simulator's invariants check safety
 * after every event, and the steps of each check demand progress. A failure becomes a lesson that the dashboard plays.
 * The checks show the typical mistakes at work. The trials in inputs/ find the others.
 */
import type { Playground } from '../playground/index.js';
import {
  parseScenario,
  PlaygroundStage,
  splitLesson,
  type StepRecord,
} from '../scenarios/index.js';
import { EXERCISES, type Ask, type ExerciseName } from './catalogue.js';
import { capitalize, FAILOVERS, type Check, type Step } from './checks/check.js';
import { COMMIT, MATCHING_LOGS, NEWER_LOG, OLD_LEADER } from './checks/logs.js';
import { MAJORITY, ONE_VOTE, SAFE_READS } from './checks/quorums.js';
import { ELECTION_QUEUE, REPEATED_WRITE, ROUND_ROBIN } from './checks/requests.js';
import { exerciseRules, Recording } from './recording.js';

const CHECKS: Record<ExerciseName, readonly Check[]> = {
  majority: MAJORITY,
  'one-vote': ONE_VOTE,
  'newer-log': NEWER_LOG,
  'old-leader': OLD_LEADER,
  'matching-logs': MATCHING_LOGS,
  commit: COMMIT,
  'safe-reads': SAFE_READS,
  'round-robin': ROUND_ROBIN,
  'election-queue': ELECTION_QUEUE,
  'repeated-write': REPEATED_WRITE,
};

/** Turns the details of the common violations into sentences for a student. */
const EXPLANATIONS: readonly (readonly [RegExp, string])[] = [
  [
    /^election safety: (\w+) .* in (term \d+), in which (\d+) led/,
    '$3 and $1 both became the leader of $2',
  ],
  [
    /^leader completeness: (.*?) without (entry \d+ of term \d+).*/s,
    '$1, but lacks the committed $2',
  ],
  [
    /^state machine safety: (\w+) has (entry \d+ of term \d+) .* where (entry \d+ of term \d+).*/s,
    '$1 committed $2, but $3 was already committed',
  ],
];

export interface CounterExample {
  readonly title: string;
  /** What happened in each step, up to the one that failed. */
  readonly descriptions: readonly string[];
  readonly expected: string;
  readonly observed: string;
  /** A lesson in one file, with the recorded answers as its rule. */
  readonly lesson: string;
}

/**
 * Returns the first check that fails, or null. `load` is called for each check, so that a function with state starts
 * anew. Throws what the student's function throws.
 */
export function judge(name: ExerciseName, load: () => Ask): CounterExample | null {
  for (const check of [...CHECKS[name], FAILOVERS]) {
    const failure = runCheck(name, check, load());
    if (failure !== null) return failure;
  }
  return null;
}

function runCheck(name: ExerciseName, check: Check, ask: Ask): CounterExample | null {
  const recording = new Recording();
  // The playground takes an exception for the crash of one node, and continues. So it is kept here.
  const errors: unknown[] = [];
  const rules = EXERCISES[name].rules((allowed, ...args) => {
    if (errors.length > 0) throw errors[0];
    try {
      const answer = ask(allowed, ...args);
      recording.add(args, answer);
      return answer;
    } catch (error) {
      errors.push(error);
      throw error;
    }
  });
  const stage = new PlaygroundStage({ resolve: () => exerciseRules(rules), sha256: () => '' });
  const steps: Step[] = [];
  let failure: CounterExample | null = null;
  const stepDone = (record: StepRecord): void => {
    const step = check.steps[steps.length];
    if (failure !== null || step === undefined) return;
    if (errors.length > 0) throw errors[0];
    const problem = findProblem(step, record, stage.playground);
    steps.push({ ...step, run: problem?.run ?? step.run });
    if (problem === null) return;
    const observed = `${capitalize(problem.text)}.`;
    failure = {
      title: check.title,
      descriptions: steps.map(({ description }) => description),
      expected: step.expected,
      observed,
      lesson: writeLesson({ ...check, steps }, recording.encode(name), observed),
    };
  };
  const { scenario } = splitLesson(name, writeLesson(check, name, ''));
  stage.run(parseScenario(name, scenario), { ruleOff: true, fast: false, observer: { stepDone } });
  return failure;
}

/** Returns what went wrong in a step, and statements that play the step up to that moment. */
function findProblem(
  step: Step,
  { statements, beganMs }: StepRecord,
  playground: Playground,
): { text: string; run: string } | null {
  const [violation] = playground.broken();
  const failed = statements.find(({ verdict }) => verdict === 'failed');
  const calls = playground.calls().filter(({ sentMs }) => sentMs >= beganMs);
  const text =
    violation === undefined
      ? (step.verify?.(playground, calls) ??
        (failed && describeFailure(failed.text, failed.description)))
      : describeViolation(violation, playground);
  if (typeof text !== 'string') return null;
  const run = statements.filter(({ verdict }) => verdict === 'held').map((each) => each.text);
  if (failed !== undefined) {
    // The lesson only shows the failure. It sends the request, and lets the same time pass.
    if (isRequest(failed.text))
      run.push(`${failed.text.replace(/ expect (value )?\S+/, '')} as last`);
    run.push(`wait ${Math.max(1, Math.round(failed.tookMs))}ms`);
  }
  return { text, run: run.join(';') };
}

/** Says which node did what. For a rare violation, it returns the line of the feed, which names only the property. */
function describeViolation(violation: string, playground: Playground): string {
  const lines = playground.feed().filter(({ kind }) => kind === 'broken');
  const { node = 0, text = violation } = lines[playground.broken().indexOf(violation)] ?? {};
  const [, isProperty, reason] =
    /^InvariantBroken: (invariant broken: )?([^:(]*[^:( ])/.exec(violation) ?? [];
  const nameOf = (id: string): string => playground.names().get(Number(id)) ?? id;
  const explanation = EXPLANATIONS.find(([pattern]) => pattern.test(violation));
  if (explanation !== undefined) return violation.replace(...explanation).replace(/^\d+/, nameOf);
  if (reason === undefined) return text;
  const cause = isProperty
    ? `it broke the safety property "${reason}"`
    : reason.replace(
        /^nodes (\d+) and (\d+) both lead.*/,
        'it accepted two leaders at once: $1 and $2',
      );
  return `${node} stopped, because ${cause}`.replace(/\d+/g, nameOf);
}

const isRequest = (statement: string): boolean => /^(set|get) /.test(statement);

/** Turns the scenario runner's short description of a statement into a sentence. */
function describeFailure(statement: string, description: string): string {
  const fact = description
    .replace(/^not so after (\d+) ms:/, 'after $1 ms,')
    .replace(/^\S+ was changed/, 'the key $&');
  if (!isRequest(statement) && !statement.startsWith('until call')) return fact;
  const value = /^value (".*?")/.exec(fact)?.[1];
  if (value !== undefined) return `the read returned ${value}`;
  return `the ${statement.startsWith('get') ? 'read' : 'request'} did not succeed within 3 seconds`;
}

function writeLesson({ title, settings, steps }: Check, rule: string, observed: string): string {
  const sections = steps.flatMap(({ description, expected, run }, index) => [
    `## step-${index + 1}: ${description}`,
    expected,
    `> off: ${index === steps.length - 1 ? `Your rule fails here. ${observed}` : 'This step ends as expected.'}`,
    "> on: This run uses Relevo's own rule.",
    ...toLines(run),
  ]);
  const header = [
    ...toLines(settings),
    '    draw logs',
    `    rule ${JSON.stringify(rule)} off then on`,
  ];
  return [`# ${title}`, 'A counter-example for your rule.', ...header, ...sections].join('\n');
}

/** Splits statements, and gives a time limit to each one that waits. */
function toLines(statements: string): string[] {
  const lines = statements
    .split(';')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  return lines.map(
    (line) => `    ${line}${/^(until|set|get) (?!.* within )/.test(line) ? ' within 3s' : ''}`,
  );
}

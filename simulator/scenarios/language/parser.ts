/**
 * Parses the text of a `.scenario` file, for the tests, `npm run scenario` and the dashboard. It divides the lines into
 * the header (header.ts) and steps with statements (statements.ts). ../README.md has the grammar.
 */
import { Header } from './header.js';
import { Line, type Names } from './line.js';
import { ScenarioError } from './scenario-error.js';
import { parseCommand } from './statements.js';
import type { Scenario, Statement, Step } from './syntax.js';
import { splitWords } from './tokenizer.js';

const STEP_ID = /^[a-z][a-z0-9-]*$/;

interface OpenStep extends Step {
  readonly statements: Statement[];
}

/** `name` is the file name without its extension. Throws a `ScenarioError` for the first error. */
export function parseScenario(name: string, text: string): Scenario {
  const file = `${name}.scenario`;
  const header = new Header();
  const steps: OpenStep[] = [];
  let names: Names = { nodes: [], leaders: new Set(), calls: new Set() };
  const lines = text.split(/\r?\n/);
  for (const [i, source] of lines.entries()) {
    const line = createLine(file, i + 1, source);
    if (line.isAtEnd) continue;
    if (line.next === 'step') {
      if (header.cluster === null) throw line.problem('"cluster" before the first step');
      names = { ...names, nodes: header.cluster.names };
      steps.push(parseStep(line, steps));
      continue;
    }
    const step = steps.at(-1);
    if (step === undefined) header.read(line);
    else step.statements.push(parseStatement(line, names, header, source));
  }
  return finishScenario(name, header, steps, lines.length);
}

function createLine(file: string, number: number, source: string): Line {
  return new Line(file, number, splitWords(file, number, source), source.trimEnd().length + 1);
}

function parseStep(line: Line, earlier: readonly Step[]): OpenStep {
  line.expect('step');
  const { next } = line;
  if (next === null || !STEP_ID.test(next)) {
    throw line.problem("a step's id, in small letters, such as leader-killed");
  }
  if (earlier.some(({ id }) => id === next)) throw line.problem('an id that no other step has');
  line.text('an id');
  line.expectEnd();
  return { id: next, line: line.number, statements: [] };
}

/** A statement may begin with the guard `off:` or `on:`, which limits it to one of the scenario's two runs. */
function parseStatement(line: Line, names: Names, header: Header, source: string): Statement {
  const guardError = line.problem('no guard: the scenario has no "rule ... off then on"');
  const when = (['off', 'on'] as const).find((guard) => line.acceptAll(guard, ':')) ?? null;
  if (when !== null && header.rule?.thenOn !== true) throw guardError;
  const first = line.nextColumn - 1;
  const command = parseCommand(line, names);
  const last = line.words.at(-1);
  // The text ends with the last word; a comment may follow.
  const end = last === undefined ? source.length : findWordEnd(source, last.column - 1);
  return { line: line.number, text: source.slice(first, end), when, command };
}

function findWordEnd(source: string, start: number): number {
  const word = /^(?:"(?:[^"\\]|\\.)*"|[^\s#]+)/.exec(source.slice(start))?.[0] ?? '';
  return start + word.length;
}

function finishScenario(
  name: string,
  header: Header,
  steps: readonly Step[],
  lines: number,
): Scenario {
  const file = `${name}.scenario`;
  const { cluster, settings, rule } = header;
  if (cluster === null || steps.length === 0) {
    const expected = cluster === null ? '"cluster" and its nodes' : 'at least one "step"';
    throw new ScenarioError(file, lines, 1, expected, 'the end of the file');
  }
  const empty = steps.find(({ statements }) => statements.length === 0);
  if (empty !== undefined) {
    throw new ScenarioError(file, empty.line + 1, 1, 'a statement of the step', 'nothing');
  }
  return { name, cluster, settings, rule, steps };
}

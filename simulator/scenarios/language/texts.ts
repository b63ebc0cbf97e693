/**
 * The texts of a scenario in one language. They are a Markdown file in this form, which can also be read by itself:
 *
 *     # Title
 *     What it is about.
 *
 *     ## step-id: Title of the step
 *     What happens.
 *     > What it proves.
 *
 * Only the title of a step is required. In the course, it is the step's one sentence.
 * If the result depends on the scenario's rule, the step has two conclusions: `> off: ...` and `> on: ...`.
 */
import { ScenarioError } from './scenario-error.js';

export const LANGUAGES = ['en', 'es', 'fr'] as const;
export type Language = (typeof LANGUAGES)[number];

export interface StepTexts {
  readonly title: string;
  readonly happens: string;
  readonly proves: string;
  /** Replaces `proves` in the run with the rule off. */
  readonly provesRuleOff?: string;
}

export interface ScenarioTexts {
  readonly title: string;
  readonly about: string;
  readonly steps: ReadonlyMap<string, StepTexts>;
}

type MutableTexts = { -readonly [Field in keyof StepTexts]: StepTexts[Field] };

/** Throws a ScenarioProblem for missing or invalid parts. Joins the lines of a paragraph. */
export function parseTexts(file: string, text: string): ScenarioTexts {
  const lines = text.split(/\r?\n/);
  const first = Math.max(
    0,
    lines.findIndex((line) => line.trim() !== ''),
  );
  const title = /^# (\S.*)$/.exec(lines[first] ?? '')?.[1];
  if (title === undefined) throw createError(file, first + 1, 'a title: "# Title"', lines[first]);
  const about: MutableTexts = { title, happens: '', proves: '' };
  const steps = new Map<string, MutableTexts>();
  const proofLines = new Map<StepTexts, number>();
  let section = about;
  for (const [i, line] of lines.entries()) {
    if (i <= first) continue;
    if (!line.startsWith('#')) {
      const isProof = line.startsWith('> ');
      if (isProof && !proofLines.has(section)) proofLines.set(section, i + 1);
      const part = isProof ? 'proves' : 'happens';
      section[part] = `${section[part]} ${isProof ? line.slice(2) : line}`.trim();
      continue;
    }
    const [, id, stepTitle] = /^## ([a-z][a-z0-9-]*): (\S.*)$/.exec(line) ?? [];
    if (id === undefined || stepTitle === undefined || steps.has(id)) {
      throw createError(file, i + 1, 'a step, once: "## its-id: Title"', line);
    }
    section = { title: stepTitle, happens: '', proves: '' };
    steps.set(id, section);
  }
  for (const [id, step] of steps) {
    const { proves } = step;
    if (!/^(?:off|on): /.test(proves)) continue;
    const [, off, on] = /^off: (.+?) on: (.+)$/.exec(proves) ?? [];
    if (off === undefined || on === undefined) {
      throw createError(
        file,
        proofLines.get(step) ?? lines.length,
        `"> off: ..." and then "> on: ..." in step ${id}`,
        proves,
      );
    }
    steps.set(id, { ...step, proves: on, provesRuleOff: off });
  }
  if (about.happens === '')
    throw createError(file, first + 2, 'what the scenario is about', lines[first + 1]);
  return { title, about: about.happens, steps };
}

/** Returns what a step proves in the run with the rule off or on. It is empty for a step without texts. */
export function conclusionOf(step: StepTexts | undefined, ruleOff: boolean): string {
  return (ruleOff ? step?.provesRuleOff : undefined) ?? step?.proves ?? '';
}

function createError(file: string, line: number, expected: string, found = ''): ScenarioError {
  const quoted = found === '' ? 'nothing' : JSON.stringify(found);
  return new ScenarioError(file, line, 1, expected, quoted);
}

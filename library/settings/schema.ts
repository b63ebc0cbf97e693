/**
 * Checks settings against a schema of any library that implements Standard Schema (https://standardschema.dev).
 *
 * Programs log these errors, and a value may be a secret. A schema's message may quote the value, also cut, escaped or
 * transformed, so no search could remove it. An error therefore has only the key and the name of the broken rule.
 */
import { escapeControl } from '#core/text/safe-text.js';
import { SettingsError } from './error.js';
import { quoteKey, type Layer, type Setting } from './layers.js';
import { toTree, type Tree } from './tree.js';

/** A schema of zod, Valibot, ArkType or another library that implements Standard Schema. */
export interface SettingsSchema<Output> {
  /** The part of that standard which Relevo uses. */
  readonly '~standard': {
    /** Returns `{ value }` or `{ issues }`, or a promise of that. */
    readonly validate: (value: unknown) => unknown;
    /** Carries the type of the result. */
    readonly types?: { /** The type of the result. */ readonly output: Output } | undefined;
  };
}

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
  /** The standard lacks the remaining fields. zod and ArkType name the rule by `code`, and Valibot by `type`. */
  readonly code?: unknown;
  readonly type?: unknown;
  readonly expected?: unknown;
  /** The names below `path` that a strict object of zod does not know. */
  readonly keys?: unknown;
}

interface Reporting {
  /** A missing key is named as if it belonged below this prefix. */
  readonly lastPrefix: string;
  readonly showValues: boolean;
}

interface Result<Output> {
  readonly value: Output;
  readonly issues?: readonly Issue[] | undefined;
}

const NAMED_ISSUES_MAX = 10;
const RULE_NAME = /^[a-z][a-zA-Z_]{1,30}$/;
const TYPE_NAME = /^(an? )?(string|number|int|bigint|boolean|date|array|object)$/i;
const ADVICE = "the option showValues adds the schema's own message, which may quote a value";

/** Rejects with a SettingsError. */
export async function applySchema<Output>(
  schema: SettingsSchema<Output>,
  settings: Layer,
  reporting: Reporting,
): Promise<Output> {
  const { lastPrefix, showValues } = reporting;
  const input = toInput(toTree(settings));
  let result: Result<Output>;
  try {
    result = (await schema['~standard'].validate(input)) as Result<Output>;
  } catch (error) {
    // A transform such as `new URL(text)` throws, and does not say for which key.
    const text = `the schema throws for the settings of ${quoteKey(lastPrefix)}`;
    throw new SettingsError(
      lastPrefix,
      showValues ? `${text}: ${String(error)}` : `${text}; ${ADVICE}`,
    );
  }
  if (!result.issues) return result.value;

  const problems = result.issues
    .slice(0, NAMED_ISSUES_MAX)
    .map((issue) => describeIssue(issue, settings, reporting));
  const text = problems.map((problem) => problem.text).join('. ');
  throw new SettingsError(problems[0]?.key ?? lastPrefix, showValues ? text : `${text}; ${ADVICE}`);
}

function toInput(node: Tree | Setting): unknown {
  if (node instanceof Map)
    return Object.fromEntries(Array.from(node, ([name, child]) => [name, toInput(child)]));
  if (!node.value.trimStart().startsWith('[')) return node.value;
  try {
    return JSON.parse(node.value);
  } catch {
    // It may be text such as `[::1]:80`. The schema knows.
    return node.value;
  }
}

function describeIssue(issue: Issue, settings: Layer, { lastPrefix, showValues }: Reporting) {
  const { message, path = [], keys } = issue;
  // The path of ArkType is a subclass of Array, whose `map` behaves differently.
  const names = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step));
  if (Array.isArray(keys)) names.push(...keys.slice(0, 1).map(String));
  // A path may continue inside a list, which is one key.
  const setting = names
    .map((_, at) => settings.get(names.slice(0, at + 1).join('/')))
    .find((each) => each !== undefined && each.value !== '{}');
  const name = names.join('/');
  const key = setting?.key ?? lastPrefix + name;
  // A semicolon would end the error's `reason`.
  if (showValues)
    return { key, text: `${quoteKey(key)}: ${escapeControl(message).replaceAll(';', ',')}` };

  const isAtName = (other: string): boolean => `${other}/`.startsWith(`${name}/`);
  const isStored = setting !== undefined || name === '' || [...settings.keys()].some(isAtName);
  const problem = isStored ? `does not fit the schema${nameRule(issue)}` : 'is missing';
  return { key, text: `${quoteKey(key)} ${problem}` };
}

/** Returns words such as ` (invalid type, expected array)`, or nothing. */
function nameRule({ code, type, expected }: Issue): string {
  const rule = code ?? type;
  const words = [
    typeof rule === 'string' && RULE_NAME.test(rule) && rule.replaceAll('_', ' '),
    typeof expected === 'string' && TYPE_NAME.test(expected) && `expected ${expected}`,
  ].filter((word) => word !== false);
  return words.length > 0 ? ` (${words.join(', ')})` : '';
}

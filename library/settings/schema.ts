/** Checks settings against a schema of any library that implements Standard Schema (https://standardschema.dev). */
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
}

interface Result<Output> {
  readonly value: Output;
  readonly issues?: readonly Issue[] | undefined;
}

const NAMED_ISSUES_MAX = 10;

/** Rejects with a SettingsError. It names a missing key as if it belonged below `lastPrefix`. */
export async function applySchema<Output>(
  schema: SettingsSchema<Output>,
  settings: Layer,
  lastPrefix: string,
): Promise<Output> {
  const input = toInput(toTree(settings));
  let result: Result<Output>;
  try {
    result = (await schema['~standard'].validate(input)) as Result<Output>;
  } catch (error) {
    // A transform such as `new URL(text)` throws, and does not say for which key.
    const text = `the schema throws for the settings of ${quoteKey(lastPrefix)}: ${String(error)}`;
    throw new SettingsError(lastPrefix, text);
  }
  if (!result.issues) return result.value;

  const problems = result.issues
    .slice(0, NAMED_ISSUES_MAX)
    .map((issue) => describeIssue(issue, settings, lastPrefix));
  const text = problems.map((problem) => problem.text).join('. ');
  throw new SettingsError(problems[0]?.key ?? lastPrefix, text);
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

function describeIssue({ message, path = [] }: Issue, settings: Layer, lastPrefix: string) {
  // The path of ArkType is a subclass of Array, whose `map` behaves differently.
  const names = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step));
  // A path may continue inside a list, which is one key.
  const setting = names
    .map((_, at) => settings.get(names.slice(0, at + 1).join('/')))
    .find((each) => each !== undefined && each.value !== '{}');
  const key = setting?.key ?? lastPrefix + names.join('/');
  // A semicolon would end the error's `reason`.
  return { key, text: `${quoteKey(key)}: ${escapeControl(message).replaceAll(';', ',')}` };
}

/**
 * Defines what a setting is: a name, a default, a description and a parser. Settings are data, so that parsing, the
 * documentation and --help all come from the same tables (settings/).
 */
import { PREFIX } from './sources/names.js';

/** Converts a text to a value. Returns null if the text is invalid; `expected` describes a valid one. */
export interface Parser<Value> {
  readonly expected: string;
  /** Marks a value that error messages must not show. */
  readonly isSecret?: true;
  parse(text: string): Value | null;
}

export interface Setting<Value> {
  /** The name in the environment and in .env. */
  readonly name: string;
  /** The flag on the command line, with its dashes. */
  readonly flag: string;
  /** The default as a user would write it, or null if there is no fixed default. */
  readonly default: string | null;
  /** The default for documentation and messages. It describes the default in words if there is no fixed one. */
  readonly defaultText: string;
  /**
   * Says what the setting does, and names its values or its unit unless the default shows them.
   * Literal values are in backticks.
   */
  readonly description: string;
  readonly parser: Parser<Value>;
}

/** Settings by their names in the code. */
export type SettingTable = Readonly<Record<string, Setting<unknown>>>;

/** The parsed values of a table, under the same keys. */
export type ValuesOf<Table extends SettingTable> = {
  readonly [Name in keyof Table]: Table[Name] extends Setting<infer Value> ? Value : never;
};

interface Definition<Value> {
  readonly default: string;
  readonly description: string;
  readonly parser: Parser<Value>;
}

export function setting<Value>(name: string, definition: Definition<Value>): Setting<Value> {
  return {
    name,
    flag: toFlag(name),
    defaultText: definition.default,
    ...definition,
  };
}

/** Defines a setting whose value is null unless the user sets it. `default` says in words what applies then. */
export function optionalSetting<Value>(
  name: string,
  definition: Definition<Value>,
): Setting<Value | null> {
  return { ...setting<Value | null>(name, definition), default: null };
}

/** Turns `NODE_ID` into `--node-id`, and `RELEVO_USER` into `--user`. */
function toFlag(name: string): string {
  return `--${name.replace(PREFIX, '').toLowerCase().replaceAll('_', '-')}`;
}

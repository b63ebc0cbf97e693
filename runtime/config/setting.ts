/** The description of a setting, as data. The reader, .env.example and --help use it. */
import { PREFIX } from './sources/names.js';

/** Converts a text to a value. Returns null if the text is invalid; `expected` describes a valid one. */
export interface Parser<Value> {
  readonly expected: string;
  /** The unit of the value, for people: `size in bytes, KiB, MiB or GiB`. */
  readonly unit?: string;
  /** No message shows the text. */
  readonly isSecret?: true;
  parse(text: string): Value | null;
}

export interface Setting<Value> {
  /** The name in the environment and in .env. */
  readonly name: string;
  /** The flag on the command line, with its dashes. */
  readonly flag: string;
  /** What the value is, for people: `port`, `number of reads`, ... */
  readonly unit: string;
  /** The default as a user would write it; null if other settings determine it, as `defaultText` explains. */
  readonly default: string | null;
  readonly defaultText: string;
  /** Why the setting exists, and why it has this default. */
  readonly description: string;
  readonly parser: Parser<Value>;
}

/** Settings by their names in the code. */
export type SettingTable = Readonly<Record<string, Setting<unknown>>>;

export type ValuesOf<Table extends SettingTable> = {
  readonly [Name in keyof Table]: Table[Name] extends Setting<infer Value> ? Value : never;
};

interface Definition<Value> {
  /** Default: that of the parser. */
  readonly unit?: string;
  readonly default: string;
  readonly description: string;
  readonly parser: Parser<Value>;
}

/** Defines a setting with a fixed default. */
export function setting<Value>(name: string, definition: Definition<Value>): Setting<Value> {
  return {
    name,
    flag: toFlag(name),
    unit: definition.parser.unit ?? 'text',
    defaultText: definition.default,
    ...definition,
  };
}

/** Defines a setting whose default depends on other settings. `default` describes it in words. */
export function optionalSetting<Value>(
  name: string,
  definition: Definition<Value>,
): Setting<Value | null> {
  return { ...setting<Value | null>(name, definition), default: null };
}

/** `--` and the name in kebab case, without its prefix. */
function toFlag(name: string): string {
  return `--${name.replace(PREFIX, '').toLowerCase().replaceAll('_', '-')}`;
}

/**
 * Parses a table of settings from its sources, for the loaders of nodes, proxies and clients.
 * It collects the problems instead of stopping at the first, so that one error can list them all.
 */
import { withoutSecrets } from '#core/text/safe-text.js';
import { ConfigError, type Problem } from './problem.js';
import type { Setting, SettingTable, ValuesOf } from './setting.js';
import type { GivenValue, Sources } from './sources/sources.js';

export class SettingsReader {
  readonly #sources: Sources;
  readonly #problems: Problem[];
  readonly #invalidNames = new Set<string>();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#problems = [...sources.problems];
  }

  /** Reads all settings of a table. A wrong one is reported by `finish`, and has its default value until then. */
  read<Table extends SettingTable>(table: Table): ValuesOf<Table> {
    const entries = Object.entries(table).map(([key, setting]) => [key, this.#parse(setting)]);
    return Object.fromEntries(entries) as ValuesOf<Table>;
  }

  /**
   * Checks a combination of settings. `findProblem` returns a message, which is reported for the first of `settings`,
   * or null. The check is skipped if one of the settings is already invalid, so that one mistake causes one error.
   */
  check(settings: readonly Setting<unknown>[], findProblem: () => string | null): void {
    if (settings.some(({ name }) => this.#invalidNames.has(name))) return;
    const expected = findProblem();
    const [first] = settings;
    if (expected === null || first === undefined) return;
    const given = this.#sources.given(first.name);
    this.#addProblem(first, given, expected);
  }

  get problems(): readonly Problem[] {
    return this.#problems;
  }

  /** Throws a ConfigError if there was any problem. */
  finish(): void {
    if (this.#problems.length > 0) throw new ConfigError(this.#problems);
  }

  #parse(setting: Setting<unknown>): unknown {
    const given = this.#sources.given(setting.name);
    if (given !== undefined) {
      const value = setting.parser.parse(given.text);
      if (value !== null) return value;
      this.#addProblem(setting, given, setting.parser.expected);
    }
    return setting.default === null ? null : setting.parser.parse(setting.default);
  }

  #addProblem(setting: Setting<unknown>, given: GivenValue | undefined, expected: string): void {
    this.#invalidNames.add(setting.name);
    this.#problems.push({ name: setting.name, given: describeValue(setting, given), expected });
  }
}

/** Freezes a finished configuration recursively, because all parts of a process share it. */
export function deepFreeze<Value extends object>(value: Value): Value {
  for (const part of Object.values(value) as unknown[]) {
    if (typeof part === 'object' && part !== null) deepFreeze(part);
  }
  return Object.freeze(value);
}

function describeValue(setting: Setting<unknown>, given: GivenValue | undefined): string {
  if (given === undefined) return `${setting.defaultText} (default)`;
  const value = setting.parser.isSecret
    ? 'a secret that is not shown'
    : JSON.stringify(withoutSecrets(given.text));
  return `${value} (${given.from})`;
}

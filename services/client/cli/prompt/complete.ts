/** What the prompt offers when the user presses Tab. */
import { Command, type Option } from 'commander';
import { printableLine } from '../output/escapes.js';
import { leaderOf } from '../cluster/status-client.js';
import type { Connections } from '../connections.js';
import { addGlobalOptions, type Settings } from '../settings.js';
import { quoted } from './shell-words.js';
import { verbNamed, type Verb } from '../command.js';

const KEYS_MAX = 50;
/** After a longer wait, Tab would seem not to work. */
const ANSWER_MS_MAX = 500;

/** The candidates, and the part of the line that they replace. */
export type Completion = [candidates: string[], part: string];

export class Completer {
  readonly #verbs: readonly Verb[];
  readonly #connections: Connections;
  readonly #settings: Settings;

  constructor(verbs: readonly Verb[], connections: Connections, settings: Settings) {
    this.#verbs = verbs;
    this.#connections = connections;
    this.#settings = { ...settings, timeoutMs: ANSWER_MS_MAX };
  }

  async complete(line: string): Promise<Completion> {
    const words = line.trimStart().split(/\s+/);
    const part = words.at(-1) ?? '';
    const candidates = await this.#candidates(words.slice(0, -1), part).catch((): string[] => []);
    const found = candidates.filter((each) => each.startsWith(part) || each.startsWith(`'${part}`));
    const [only] = found;
    // A complete word gets a blank, so that the next word can follow.
    return [found.length === 1 && only !== undefined ? [`${only} `] : found, part];
  }

  /** `before`: the words that are complete. */
  async #candidates(before: readonly string[], part: string): Promise<readonly string[]> {
    const given = before[0] === 'relevo' ? before.slice(1) : before;
    const { verbs, rest } = this.#reading(given);
    const [name, ...others] = verbs;
    const verb = verbNamed(this.#verbs, name);
    const options = optionsOf(verb);
    if (rest !== null) return rest.argChoices ?? (await this.#valuesOf(rest, part));
    if (part.startsWith('-')) return [...options.flatMap(({ long }) => long ?? []), '--help'];
    const names = this.#verbs.map((each) => each.name);
    if (name === undefined) return [...names, 'help', 'exit'];
    if (others.length > 0) return [];
    if (name === 'help') return names;
    if (verb?.completes === 'node') return verb.nodes?.() ?? (await this.#nodes());
    return verb?.completes === 'key' ? this.#keys(part) : [];
  }

  /** The verb and its arguments; `rest`: the option whose value is being typed. */
  #reading(words: readonly string[]): { verbs: readonly string[]; rest: Option | null } {
    const verbs: string[] = [];
    let rest: Option | null = null;
    for (const word of words) {
      if (rest !== null) {
        rest = null;
      } else if (word.startsWith('-')) {
        const options = optionsOf(verbNamed(this.#verbs, verbs[0]));
        const option = options.find(({ long, short }) => long === word || short === word);
        rest = option?.required === true ? option : null;
      } else {
        verbs.push(word);
      }
    }
    return { verbs, rest };
  }

  async #valuesOf({ long }: Option, part: string): Promise<readonly string[]> {
    if (long === '--consistency') return ['linearizable', 'stale'];
    return long === '--prefix' ? this.#keys(part) : [];
  }

  async #nodes(): Promise<string[]> {
    const response = await this.#connections.status(this.#settings).read(ANSWER_MS_MAX);
    const names = response.nodes.flatMap(({ state }) => (state === undefined ? [] : [state.name]));
    return leaderOf(response) === null ? names : ['leader', ...names];
  }

  /** If the user began the key with a quote, it stays quoted. */
  async #keys(part: string): Promise<string[]> {
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    const client = await this.#connections.client(this.#settings, signal);
    const isQuoted = part.startsWith("'");
    const prefix = isQuoted ? part.slice(1) : part;
    const selector = prefix === '' ? { all: true as const } : { prefix };
    const options = { limit: KEYS_MAX, keysOnly: true, consistency: 'stale', signal } as const;
    const { pairs } = await client.range(selector, options);
    const keys = pairs.flatMap(({ keyText }) =>
      keyText === null || printableLine(keyText) !== keyText ? [] : [keyText],
    );
    return keys.map((key) => (isQuoted && quoted(key) === key ? `'${key}'` : quoted(key)));
  }
}

function optionsOf(verb: Verb | undefined): readonly Option[] {
  const command = addGlobalOptions(new Command());
  verb?.options?.(command);
  return command.options;
}

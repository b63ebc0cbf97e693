/** Tab completion for the prompt. It offers commands and options, and asks the cluster for keys and node names. */
import { Command as Parser, type Option } from 'commander';
import { printableLine } from '../../../../core/text/safe-text.js';
import { findLeader } from '../cluster/status-client.js';
import type { Connections } from '../connections.js';
import { addGlobalOptions, type Settings } from '../settings.js';
import { shellQuote } from './shell-words.js';
import { findCommand, type Command } from '../command.js';

const KEYS_MAX = 50;
/** After a longer wait, Tab would seem not to work. */
const TIMEOUT_MS = 500;

/** The candidates, and the part of the line that they replace. */
export type Completion = [candidates: string[], part: string];

export class Completer {
  readonly #commands: readonly Command[];
  readonly #connections: Connections;
  readonly #settings: Settings;

  constructor(commands: readonly Command[], connections: Connections, settings: Settings) {
    this.#commands = commands;
    this.#connections = connections;
    this.#settings = { ...settings, timeoutMs: TIMEOUT_MS };
  }

  /** Completes the last word of the line. If the cluster does not answer, there are no candidates. */
  async complete(line: string): Promise<Completion> {
    const words = line.trimStart().split(/\s+/);
    const part = words.at(-1) ?? '';
    const candidates = await this.#listCandidates(words.slice(0, -1), part).catch(
      (): string[] => [],
    );
    const found = candidates.filter((each) => each.startsWith(part) || each.startsWith(`'${part}`));
    const [only] = found;
    // A complete word gets a blank, so that the next word can follow.
    return [found.length === 1 && only !== undefined ? [`${only} `] : found, part];
  }

  /** Returns the candidates for `part`, which follows the complete words `before`. */
  async #listCandidates(before: readonly string[], part: string): Promise<readonly string[]> {
    const words = before[0] === 'relevo' ? before.slice(1) : before;
    const { positionals, pendingOption } = this.#parseWords(words);
    const [name, ...others] = positionals;
    const command = findCommand(this.#commands, name);
    const options = listOptions(command);
    if (pendingOption !== null)
      return pendingOption.argChoices ?? (await this.#listOptionValues(pendingOption, part));
    if (part.startsWith('-')) return [...options.flatMap(({ long }) => long ?? []), '--help'];
    const names = this.#commands.map((each) => each.name);
    if (name === undefined) return [...names, 'help', 'exit'];
    if (others.length > 0) return [];
    if (name === 'help') return names;
    if (command?.completes === 'node') return command.nodes?.() ?? (await this.#listNodes());
    return command?.completes === 'key' ? this.#listKeys(part) : [];
  }

  /** Separates the command and its arguments from the options. `pendingOption` is the option whose value is being typed. */
  #parseWords(words: readonly string[]): {
    positionals: readonly string[];
    pendingOption: Option | null;
  } {
    const positionals: string[] = [];
    let pendingOption: Option | null = null;
    for (const word of words) {
      if (pendingOption !== null) {
        pendingOption = null;
      } else if (word.startsWith('-')) {
        const options = listOptions(findCommand(this.#commands, positionals[0]));
        const option = options.find(({ long, short }) => long === word || short === word);
        pendingOption = option?.required === true ? option : null;
      } else {
        positionals.push(word);
      }
    }
    return { positionals, pendingOption };
  }

  async #listOptionValues({ long }: Option, part: string): Promise<readonly string[]> {
    if (long === '--consistency') return ['linearizable', 'stale'];
    return long === '--prefix' ? this.#listKeys(part) : [];
  }

  async #listNodes(): Promise<string[]> {
    const response = await this.#connections.status(this.#settings).read(TIMEOUT_MS);
    const names = response.nodes.flatMap(({ state }) => state?.name ?? []);
    return findLeader(response) === null ? names : ['leader', ...names];
  }

  /** If the user began the key with a quote, it stays quoted. */
  async #listKeys(part: string): Promise<string[]> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const client = await this.#connections.client(this.#settings, signal);
    const isQuoted = part.startsWith("'");
    const prefix = isQuoted ? part.slice(1) : part;
    const options = { limit: KEYS_MAX, keysOnly: true, consistency: 'stale', signal } as const;
    const { pairs } = await client.range({ prefix }, options);
    // Binary keys and keys with control characters cannot be typed, so they are not offered.
    const keys = pairs.flatMap(({ keyText }) =>
      keyText === null || printableLine(keyText) !== keyText ? [] : [keyText],
    );
    return keys.map((key) => (isQuoted && shellQuote(key) === key ? `'${key}'` : shellQuote(key)));
  }
}

function listOptions(command: Command | undefined): readonly Option[] {
  const parser = addGlobalOptions(new Parser());
  command?.options?.(parser);
  return parser.options;
}

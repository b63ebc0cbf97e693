/** Tab completion for the prompt. It offers commands and options, and asks the cluster for keys and node names. */
import { Command as Parser, type Option } from 'commander';
import { printableLine } from '#core/text/safe-text.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { reportedServices, type ServiceState } from '../cluster/services.js';
import type { Launcher } from '../invocation.js';
import type { Connections } from '../connections.js';
import { addGlobalOptions, type Settings } from '../settings.js';
import { findCommand, type Command } from '../command.js';

const KEYS_MAX = 50;
/** After a longer wait, Tab would seem not to work. */
const TIMEOUT_MS = 500;

/** The candidates, and the partly typed word that they replace. */
export type Completion = [candidates: string[], typed: string];

export class Completer {
  readonly #commands: readonly Command[];
  readonly #connections: Connections;
  readonly #settings: Settings;
  readonly #launcher: Launcher | undefined;

  constructor(
    commands: readonly Command[],
    connections: Connections,
    settings: Settings,
    launcher?: Launcher,
  ) {
    this.#launcher = launcher;
    this.#commands = commands;
    this.#connections = connections;
    this.#settings = { ...settings, timeoutMs: TIMEOUT_MS };
  }

  /** Completes the last word of the line. If the cluster does not answer, there are no candidates. */
  async complete(line: string): Promise<Completion> {
    const words = line.trimStart().split(/\s+/);
    const typed = words.at(-1) ?? '';
    const candidates = await this.#listCandidates(words.slice(0, -1), typed).catch(
      (): string[] => [],
    );
    const matches = candidates.filter(
      (each) => each.startsWith(typed) || each.startsWith(`'${typed}`),
    );
    // A unique match is followed by a space, so that the user can type the next word.
    return [matches.length === 1 ? matches.map((match) => `${match} `) : matches, typed];
  }

  /** Returns the candidates for `typed`, which follows the complete words `previousWords`. */
  async #listCandidates(
    previousWords: readonly string[],
    typed: string,
  ): Promise<readonly string[]> {
    const words = previousWords[0] === 'relevo' ? previousWords.slice(1) : previousWords;
    const { positionals, pendingOption } = this.#parseWords(words);
    const [name, ...commandArguments] = positionals;
    const command = findCommand(this.#commands, name);
    const options = listOptions(command);
    if (pendingOption !== null)
      return pendingOption.argChoices ?? (await this.#listOptionValues(pendingOption, typed));
    if (typed.startsWith('-')) return [...options.flatMap(({ long }) => long ?? []), '--help'];
    const names = this.#commands.map((each) => each.name);
    if (name === undefined) return [...names, 'help', 'exit'];
    if (commandArguments.length > 0) return [];
    if (name === 'help') return names;
    if (command?.completes === undefined) return [];
    return command.completes === 'key' ? this.#listKeys(typed) : this.#listNames(command.completes);
  }

  /** Drops the options from `words`. `pendingOption` is the option whose value is being typed. */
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
        // In commander, `required` means that the option takes a value.
        pendingOption = option?.required === true ? option : null;
      } else {
        positionals.push(word);
      }
    }
    return { positionals, pendingOption };
  }

  async #listOptionValues({ long }: Option, typed: string): Promise<readonly string[]> {
    if (long === '--consistency') return ['linearizable', 'stale'];
    if (long === '--via') return this.#listNames('node');
    return long === '--prefix' ? this.#listKeys(typed) : [];
  }

  async #listNames(wanted: 'node' | readonly ServiceState[]): Promise<string[]> {
    const { all } =
      this.#launcher?.services() ??
      reportedServices(await this.#connections.status(this.#settings).read(TIMEOUT_MS));
    const roles = ['leader', 'follower'];
    if (wanted === 'node')
      return [...roles, ...all.flatMap(({ name, node }) => (node ? name : []))];
    const names = all.flatMap(({ name, state }) => (wanted.includes(state) ? name : []));
    return [...(wanted.includes('running') ? roles : []), ...names, 'all'];
  }

  /** Lists the keys with this prefix. A key is quoted if it needs quotes, or if the user has typed an opening quote. */
  async #listKeys(typed: string): Promise<string[]> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const client = await this.#connections.client(this.#settings, signal);
    const isQuoted = typed.startsWith("'");
    const prefix = isQuoted ? typed.slice(1) : typed;
    const options = { limit: KEYS_MAX, keysOnly: true, consistency: 'stale', signal } as const;
    const { pairs } = await client.range({ prefix }, options);
    // Binary keys and keys with control characters cannot be typed, so they are not offered.
    const keys = pairs.flatMap(({ keyText }) =>
      keyText.includes('\uFFFD') || printableLine(keyText) !== keyText ? [] : [keyText],
    );
    return keys.map((key) => (isQuoted && shellQuote(key) === key ? `'${key}'` : shellQuote(key)));
  }
}

function listOptions(command: Command | undefined): readonly Option[] {
  const parser = addGlobalOptions(new Parser());
  command?.options?.(parser);
  return parser.options;
}

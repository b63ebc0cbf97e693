/** The interactive prompt of `relevo` and `npm start`. It runs one command per line, and shows the current leader. */
import { createInterface, type Interface } from 'node:readline';
import type { User } from '#library/index.js';
import { findLeader } from '../cluster/status-client.js';
import { Completer, type Completion } from './complete.js';
import { Connections } from '../connections.js';
import { ExitCode } from '../exit-code.js';
import { readHistory, saveHistory } from './history.js';
import { CLEAR_LINE, Printer, render } from '../output/printer.js';
import { runLine } from './run-line.js';
import { suspendJob } from './suspend.js';
import type { Launcher } from '../invocation.js';
import type { Settings } from '../settings.js';
import type { Command } from '../command.js';
import type { CliEnvironment } from '../environment.js';

/**
 * The timeout for reading the status before each prompt. After this timeout, the prompt appears without the leader's
 * name.
 */
const STATUS_TIMEOUT_MS = 300;
const HISTORY_LINES = 1_000;
/** The system ignores Ctrl+Z then, as under `ssh HOST COMMAND` or in a container. */
const WITHOUT_SHELL = 'If no shell has started this program, it goes on at once.';

export interface PromptOptions {
  /** The word at the start of the prompt. Default: `relevo`. */
  readonly label?: string;
  readonly cli: CliEnvironment;
  readonly settings: Settings;
  readonly commands: readonly Command[];
  readonly launcher?: Launcher;
  readonly historyFile: string;
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream;
}

export class Prompt {
  readonly #options: PromptOptions;
  readonly #connections: Connections;
  readonly #print: Printer;
  readonly #pendingLines: string[] = [];
  /** The defaults of each line. Only the user changes. */
  #settings: Settings;
  #readline: Interface | null = null;
  /** The controller that aborts the running line, or null between lines. */
  #commandAbort: AbortController | null = null;
  #isClosed = false;
  #isAsking = false;
  #wakeLineReader: (() => void) | null = null;

  constructor(options: PromptOptions) {
    const { cli, settings } = options;
    this.#options = options;
    this.#connections = new Connections(cli);
    this.#settings = settings;
    this.#print = new Printer('table', cli);
  }

  /** Resolves after `exit`, Ctrl+D, Ctrl+C on an empty line, or `close`. */
  async run(): Promise<ExitCode> {
    const readline = this.#createReadline();
    this.#readline = readline;
    while (!this.#isClosed) {
      await this.#showPrompt(readline);
      const line = await this.#nextLine();
      if (line === null) break;
      await this.#runLine(line);
    }
    readline.close();
    await this.#connections.close();
    return ExitCode.ok;
  }

  close(): void {
    this.#isClosed = true;
    this.#commandAbort?.abort();
    this.#wakeLineReader?.();
  }

  /** Shows a message above the line that the user is typing: it erases that line, prints, and redraws the line. */
  note(text: string): void {
    this.#options.cli.stdout.write(`${CLEAR_LINE}${render(text)}\n`);
    if (this.#commandAbort === null && !this.#isClosed)
      this.#readline?.prompt(/* preserveCursor */ true);
  }

  #createReadline(): Interface {
    const { input, output, historyFile, commands, launcher } = this.#options;
    const readline = createInterface({
      input,
      output,
      terminal: true,
      history: readHistory(historyFile),
      historySize: HISTORY_LINES,
      removeHistoryDuplicates: true,
      completer: (line: string, callback: (error: null, found: Completion) => void) => {
        const completer = new Completer(commands, this.#connections, this.#settings, launcher);
        void completer.complete(line).then((found) => callback(null, found));
      },
    });
    readline.on('line', (line) => {
      this.#pendingLines.push(line);
      this.#wakeLineReader?.();
    });
    readline.on('history', (lines) => {
      // The answer to a question is not a command.
      if (this.#isAsking) lines.shift();
      const problem = saveHistory(historyFile, lines);
      if (problem !== null) this.#print.note(`cannot save the history: ${problem}`);
    });
    readline.on('SIGINT', () => this.#onInterrupt(readline));
    readline.on('SIGTSTP', () => void this.#suspend(readline));
    readline.on('close', () => this.close());
    // A terminal that has ended gives EIO, also after readline has stopped listening.
    for (const source of [readline, input]) source.on('error', () => this.close());
    return readline;
  }

  /**
   * Ctrl+C ends the running command. If no command runs, it clears the typed text. Without text, it ends the prompt.
   */
  #onInterrupt(readline: Interface): void {
    if (this.#commandAbort !== null) {
      this.#options.output.write('^C\n');
      this.#commandAbort.abort();
    } else if (readline.line !== '') {
      this.#options.output.write('^C\n');
      // Ctrl+E moves to the end of the line, and Ctrl+U deletes everything before the cursor.
      readline.write(null, { ctrl: true, name: 'e' });
      readline.write(null, { ctrl: true, name: 'u' });
    } else {
      this.#options.output.write('\n');
      this.close();
    }
  }

  /** Ctrl+Z gives the shell back. The services of a launcher are in sessions of their own, so they do not stop. */
  async #suspend(readline: Interface): Promise<void> {
    const { input, output, launcher } = this.#options;
    const services = launcher === undefined ? '' : ' The nodes and the proxy keep serving.';
    const announce = () =>
      output.write(`^Z\nSuspended; fg returns here.${services}\n${WITHOUT_SHELL}\n`);
    await suspendJob(input, announce, () => !this.#isClosed);
    if (!this.#isClosed && (this.#commandAbort === null || this.#isAsking))
      readline.prompt(/* preserveCursor */ true);
  }

  async #showPrompt(readline: Interface): Promise<void> {
    const text = await this.#buildPromptText();
    // Lines that were pasted together run without a prompt between them.
    if (this.#isClosed || this.#pendingLines.length > 0) return;
    readline.setPrompt(render(text));
    // The user may have begun to type while the last command ran.
    readline.prompt(/* preserveCursor */ true);
  }

  /** Returns a prompt such as `relevo[ada★ t3]> `, with the leader and its term as the cluster reports them. */
  async #buildPromptText(): Promise<string> {
    const { colors } = this.#print;
    const { label = 'relevo' } = this.#options;
    try {
      const response = await this.#connections
        .status(this.#options.settings)
        .read(STATUS_TIMEOUT_MS);
      const leader = findLeader(response);
      const end = response.proxyProblem === undefined ? ']> ' : `, ${colors.yellow('no proxy')}]> `;
      if (leader !== null)
        return `${label}[${colors.green(`${leader.name}★`)} t${leader.term}${end}`;
      const term = Math.max(0, ...response.nodes.map(({ state }) => state?.term ?? 0));
      return `${label}[${colors.yellow('no leader')} t${term}${end}`;
    } catch {
      return `${label}> `;
    }
  }

  async #nextLine(): Promise<string | null> {
    while (this.#pendingLines.length === 0 && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#wakeLineReader = resolve;
      });
    }
    return this.#pendingLines.shift() ?? null;
  }

  async #runLine(line: string): Promise<void> {
    const text = line.trim();
    if (text === '') return;
    if (/^(?:exit|quit|q)$/i.test(text)) {
      this.close();
      return;
    }
    this.#commandAbort = new AbortController();
    const { cli, commands, launcher } = this.#options;
    const { signal } = this.#commandAbort;
    const connections = this.#connections;
    const context = { cli, settings: this.#settings, commands, launcher, connections, signal };
    await runLine(text, { ...context, ask: this.#ask, onLogin: this.#keepLogin });
    this.#commandAbort = null;
  }

  /**
   * Uses a login to this cluster for the next lines too. A prompt that was started with a user takes only a new
   * password, so that one line with `--user root` does not give more rights to all later lines.
   */
  readonly #keepLogin = (user: User, endpoints: readonly string[]): void => {
    const atStart = this.#options.settings;
    if (!endpoints.every((endpoint) => atStart.endpoints.includes(endpoint))) return;
    if (atStart.user !== null && atStart.user.name !== user.name) return;

    if (user.name !== this.#settings.user?.name)
      this.#print.note(`This prompt is now logged in as ${user.name}.`);
    this.#settings = { ...this.#settings, user };
  };

  /** Lines that were typed before the question do not answer it. */
  readonly #ask = (question: string, signal: AbortSignal): Promise<string> =>
    new Promise<string>((resolve) => {
      this.#isAsking = true;
      signal.addEventListener('abort', () => resolve(''));
      if (signal.aborted) resolve('');
      else this.#readline?.question(question, { signal }, resolve);
    }).finally(() => (this.#isAsking = false));
}

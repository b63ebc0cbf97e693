/**
 * `export --watch` keeps a file equal to the settings. After the start, no error ends it: the file keeps its last good
 * content. A slow command does not hold back the next content.
 */
import { once } from 'node:events';
import process from 'node:process';
import { followSettings } from '#library/settings/follow.js';
import type { Snapshot, Source } from '#library/settings/layers.js';
import { TERMINATED_STATUS } from '#runtime/lifecycle/signals.js';
import { exitCodeForError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { ReloadCommand } from './reload-command.js';
import type { Content } from './settings-file.js';
import { updateTarget } from './target-file.js';

/** A full disk may get room again, and no further change may come. */
const WRITE_RETRY_MS = 1_000;

export interface WatchOptions {
  readonly path: string;
  readonly command: readonly string[];
  readonly sources: readonly Source[];
  render(snapshot: Snapshot): Promise<Content>;
}

export class WatchedFile {
  readonly #invocation: Invocation;
  readonly #options: WatchOptions;
  readonly #terminated = new AbortController();
  readonly #command: ReloadCommand;
  #retry: NodeJS.Timeout | undefined;
  /** The last problem that was reported, or null if the file is up to date. */
  #problem: string | null = null;

  constructor(invocation: Invocation, options: WatchOptions) {
    this.#invocation = invocation;
    this.#options = options;
    const ended = AbortSignal.any([invocation.signal, this.#terminated.signal]);
    this.#command = new ReloadCommand(options.command, ended, (text) =>
      invocation.print.note(text),
    );
  }

  /** Resolves at Ctrl+C. Rejects if `first` can't be written. */
  async run(first: Buffer): Promise<void> {
    const { signal } = this.#invocation;
    const client = await this.#invocation.client();
    const terminate = (): void => {
      this.#terminated.abort();
      process.exit(TERMINATED_STATUS);
    };
    process.once('SIGTERM', terminate);
    try {
      this.#write({ bytes: first, warnings: [] });
      const listener = {
        onSnapshot: (snapshot: Snapshot) =>
          this.#options.render(snapshot).then(
            (content) => this.#writeUntilDone(content),
            (error: unknown) => this.#reportError(error),
          ),
        onStale: () => this.#note('The cluster does not answer, so the file may be out of date.'),
        onFresh: () => this.#note('The settings can be read again.'),
        onRefused: (error: Error) => this.#note(this.#keepsFile(error.message)),
      };
      followSettings(client, this.#options.sources, listener, [signal]);
      if (!signal.aborted) await once(signal, 'abort');
    } finally {
      clearTimeout(this.#retry);
      process.off('SIGTERM', terminate);
    }
  }

  #write({ bytes, warnings }: Content): void {
    const { path } = this.#options;
    const hasChanged = updateTarget(path, bytes);
    if (hasChanged) for (const warning of warnings) this.#note(warning);
    if (hasChanged || this.#problem !== null) this.#note(`${path} is up to date.`);
    if (hasChanged) this.#command.request();
    this.#problem = null;
  }

  #writeUntilDone(content: Content): void {
    clearTimeout(this.#retry);
    if (this.#invocation.signal.aborted) return;
    try {
      this.#write(content);
    } catch (error) {
      this.#reportError(error);
      this.#retry = setTimeout(() => this.#writeUntilDone(content), WRITE_RETRY_MS);
    }
  }

  #reportError(error: unknown): void {
    if (exitCodeForError(error) === null) throw error;
    // The name of the temporary file differs in each attempt.
    const { message, cause } = error as Error;
    const problem = (cause as NodeJS.ErrnoException | undefined)?.code ?? message;
    if (problem !== this.#problem) this.#note(this.#keepsFile(message));
    this.#problem = problem;
  }

  #keepsFile(reason: string): string {
    return `${this.#options.path} stays as it is: ${reason}`;
  }

  #note(text: string): void {
    this.#invocation.print.note(text);
  }
}

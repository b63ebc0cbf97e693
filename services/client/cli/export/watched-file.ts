/**
 * `export --watch` keeps a file equal to the settings. After the start, no error ends it: the file keeps its last good
 * content. A slow command does not hold back the next content. "Up to date" means that the file has the newest
 * settings, and that the command has succeeded with them.
 */
import { once } from 'node:events';
import { followSettings } from '#library/settings/follow.js';
import type { Snapshot, Source } from '#library/settings/layers.js';
import { exitCodeForError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { ReloadCommand, type ReloadOptions } from './reload-command.js';
import type { Content } from './settings-file.js';
import { updateTarget } from './target-file.js';

/** A full disk may get room again, and no further change may come. */
const WRITE_RETRY_MS = 1_000;

/** What can keep the file from being up to date. */
type Place = 'cluster' | 'settings' | 'file';

export interface WatchOptions {
  readonly path: string;
  readonly command: readonly string[];
  readonly reloadTimeoutMs: number;
  readonly sources: readonly Source[];
  render(snapshot: Snapshot): Promise<Content>;
}

export class WatchedFile {
  readonly #invocation: Invocation;
  readonly #options: WatchOptions;
  readonly #command: ReloadCommand | null;
  #retry: NodeJS.Timeout | undefined;
  /** The problems that were reported, and still exist. */
  readonly #problems = new Map<Place, string>();
  /** Those of the last content, which were printed. */
  #warnings: ReadonlySet<string> = new Set();
  /** It is true from a change or a problem until the message that the file is up to date. */
  #mustConfirm: boolean;

  constructor(invocation: Invocation, options: WatchOptions) {
    this.#invocation = invocation;
    this.#options = options;
    const reload: ReloadOptions = {
      ...options,
      signal: invocation.signal,
      note: (text) => this.#note(text),
      onDone: () => this.#confirmIfTrue(),
    };
    this.#command = options.command.length === 0 ? null : new ReloadCommand(reload);
    this.#mustConfirm = this.#command?.isOwed === true;
  }

  /** Resolves at Ctrl+C or SIGTERM. Rejects if `first` can't be written. */
  async run(first: Content): Promise<void> {
    const { signal } = this.#invocation;
    const client = await this.#invocation.client();
    try {
      this.#write(first);
      const listener = {
        onSnapshot: (snapshot: Snapshot) => this.#render(snapshot),
        onStale: () =>
          this.#report('cluster', 'The cluster does not answer, so the file may be out of date.'),
        onFresh: () => {
          this.#note('The settings can be read again.');
          this.#clear('cluster');
        },
        onRefused: (error: Error) => this.#report('cluster', this.#keepsFile(error.message)),
      };
      followSettings(client, this.#options.sources, listener, [signal]);
      if (!signal.aborted) await once(signal, 'abort');
    } finally {
      clearTimeout(this.#retry);
    }
  }

  #write({ bytes, warnings }: Content): void {
    const hasChanged = updateTarget(this.#options.path, bytes, () => this.#command?.markAsOwed());
    for (const warning of warnings) if (!this.#warnings.has(warning)) this.#note(warning);
    this.#warnings = new Set(warnings);
    this.#mustConfirm ||= hasChanged;
    this.#command?.runIfMarked();
    this.#clear('file');
  }

  async #render(snapshot: Snapshot): Promise<void> {
    let content: Content;
    try {
      content = await this.#options.render(snapshot);
    } catch (error) {
      this.#reportError('settings', error);
      return;
    }
    this.#problems.delete('settings');
    this.#writeUntilDone(content);
  }

  #writeUntilDone(content: Content): void {
    clearTimeout(this.#retry);
    if (this.#invocation.signal.aborted) return;
    try {
      this.#write(content);
    } catch (error) {
      this.#reportError('file', error);
      this.#retry = setTimeout(() => this.#writeUntilDone(content), WRITE_RETRY_MS);
    }
  }

  #reportError(place: Place, error: unknown): void {
    if (exitCodeForError(error) === null) throw error;
    // The name of the temporary file differs in each attempt.
    const { message, cause } = error as Error;
    const code = (cause as NodeJS.ErrnoException | undefined)?.code;
    this.#report(place, this.#keepsFile(message), code);
  }

  #report(place: Place, text: string, problem = text): void {
    if (problem !== this.#problems.get(place)) this.#note(text);
    this.#problems.set(place, problem);
    this.#mustConfirm = true;
  }

  #clear(place: Place): void {
    this.#problems.delete(place);
    this.#confirmIfTrue();
  }

  #confirmIfTrue(): void {
    if (!this.#mustConfirm || this.#problems.size > 0 || this.#command?.isOwed === true) return;
    this.#mustConfirm = false;
    this.#note(`${this.#options.path} is up to date.`);
  }

  #keepsFile(reason: string): string {
    return `${this.#options.path} stays as it is: ${reason}`;
  }

  #note(text: string): void {
    this.#invocation.print.note(text);
  }
}

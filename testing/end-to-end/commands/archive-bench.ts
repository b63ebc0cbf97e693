/** Runs an archiver and the commands that read its archive, in this process. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseStateLine, type StateLine } from '#core/kv/index.js';
import { outputOf, relevo, type Answered, type CommandOptions } from '../command.js';
import { until } from '../temporary.js';
import type { Model } from './random-history.js';

/** Create it within a `describe` block. Each test gets an empty folder. */
export class ArchiveBench {
  endpoints = '';
  folder = '';
  /** What the archiver has logged since its last start. */
  log = '';
  #directory = '';
  /** Stops the archiver, and expects this exit status; by default 0. */
  stop: (status?: number) => Promise<void> = () => Promise.resolve();

  constructor() {
    beforeEach(() => {
      this.#directory = mkdtempSync(join(tmpdir(), 'relevo-archive-'));
      this.folder = join(this.#directory, 'archive');
    });
    afterEach(async () => {
      await this.stop();
      rmSync(this.#directory, { recursive: true });
    });
  }

  /** The path of the first life. */
  get life(): string {
    return join(this.folder, readdirSync(this.folder).sort()[0] ?? '');
  }

  get files(): string[] {
    return readdirSync(this.life)
      .filter((name) => name.endsWith('.jsonl'))
      .sort();
  }

  /** Starts the archiver, and waits for this text in its log. */
  async start(expected: string, ...flags: string[]): Promise<void> {
    const interrupt = new AbortController();
    this.log = '';
    const ended = relevo(['archive', 'run', this.folder, ...flags], {
      ...this.#options,
      signal: interrupt.signal,
      onStderr: (text) => (this.log += text),
    });
    this.stop = async (status = 0) => {
      this.stop = () => Promise.resolve();
      interrupt.abort();
      expect(await ended).toMatchObject({ status });
    };
    await this.untilLogged(expected);
  }

  untilLogged(text: string): Promise<void> {
    return this.#until(() => this.log.includes(text));
  }

  untilArchived({ revision }: { revision: number }): Promise<void> {
    return this.#until(async () =>
      (await this.run('archive verify ARCHIVE')).out.includes(` to ${revision} (`),
    );
  }

  /** The word ARCHIVE stands for the folder. */
  run(line: string, ...more: string[]): Promise<Answered> {
    const words = line.split(' ').map((word) => (word === 'ARCHIVE' ? this.folder : word));
    return relevo([...words, ...more], this.#options);
  }

  /** Restores a data directory, and returns the lines of its state. Rejects with the message of the command. */
  async restore(at?: number | string, location = this.folder): Promise<StateLine[]> {
    const directory = mkdtempSync(join(this.#directory, 'node-'));
    const flags = at === undefined ? [] : [`--at=${at}`];
    await outputOf(this.run('restore --node-id 6787', location, directory, ...flags));
    const [snapshot = ''] = readdirSync(join(directory, 'snapshots'));
    const lines = readFileSync(join(directory, 'snapshots', snapshot), 'utf8').split('\n');
    return lines.slice(1, -2).map(parseStateLine);
  }

  async restoreModel(at?: number | string, location?: string): Promise<Model> {
    const hex = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('hex');
    const keys = (await this.restore(at, location)).filter((line) => line.kind === 'key');
    return new Map(
      keys.map(({ pair }) => [hex(pair.key), { value: hex(pair.value), lease: pair.lease }]),
    );
  }

  #until(condition: () => Promise<boolean> | boolean): Promise<void> {
    return until('the archiver gets there', condition).catch((cause: unknown) => {
      throw new Error(`the archiver has logged:\n${this.log}`, { cause });
    });
  }

  get #options(): CommandOptions {
    const environment = { RELEVO_ENDPOINTS: this.endpoints, RELEVO_ARCHIVE_INTERVAL: '30ms' };
    return { directory: this.#directory, environment };
  }
}

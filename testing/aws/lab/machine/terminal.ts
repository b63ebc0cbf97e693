/** A terminal on a host. Commands see a real TTY, so they print what a person would see. */
import { spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { appendFileSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import type { Instance } from './instance.js';
import { until } from './until.js';

/** Every command of a run, and what it printed. */
export const TRANSCRIPT = join(REPOSITORY, 'results/lab/transcript.txt');

const WAIT_MS_MAX = 180_000;
const CTRL_C = '\x03';

export class Terminal {
  readonly #lines: string;
  readonly #child: ChildProcessWithoutNullStreams;
  #printed = '';
  #status: number | undefined;

  /** Starts `lines` of bash. They end at the first command that fails. Each wait for them rejects after `waitMsMax`. */
  constructor(
    host: Instance,
    lines: string,
    private readonly waitMsMax = WAIT_MS_MAX,
  ) {
    this.#lines = lines;
    const [command, words, env] = host.command('exec script -qec "$LINES_TO_RUN" /dev/null');
    const session = `stty cols 160 rows 50; set -e\n${lines}`;
    this.#child = spawn(command, words, {
      env: { ...env, SHELL: '/bin/bash', TERM: 'xterm', LINES_TO_RUN: session },
    });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => (this.#printed += text));
    }
    this.#child.stdin.on('error', () => undefined);
    this.#child.on('close', (status) => {
      this.#status = status ?? 137;
      mkdirSync(dirname(TRANSCRIPT), { recursive: true });
      appendFileSync(TRANSCRIPT, `$ ${lines.replaceAll('\n', '\n$ ')}\n${this.text}\n`);
    });
  }

  /** All that was printed so far, without colours, and without lines that were overwritten. */
  get text(): string {
    return stripVTControlCharacters(this.#printed)
      .replaceAll(/\r+\n/g, '\n')
      .replaceAll(/^[^\n]*\r/gm, '');
  }

  /** Waits until the text matches. Rejects if the commands end first. */
  shows(pattern: RegExp): Promise<RegExpExecArray> {
    return this.#until(String(pattern), () => {
      const found = pattern.exec(this.text);
      if (found === null && this.#status !== undefined) throw new Error(`no ${String(pattern)}`);
      return found ?? undefined;
    });
  }

  /** Waits for the end, and returns the exit status. */
  ended(): Promise<number> {
    return this.#until('the end', () => this.#status);
  }

  /** Waits for the end, and returns the output. Rejects if a command failed. */
  async succeeded(): Promise<string> {
    const status = await this.ended();
    if (status !== 0) throw new Error(`exit status ${status} of:\n${this.#lines}\n${this.text}`);
    return this.text;
  }

  answer(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  interrupt(): void {
    this.#child.stdin.write(CTRL_C);
  }

  #until<T>(what: string, look: () => T | undefined): Promise<T> {
    return until(what, this.waitMsMax, look).catch((error: unknown) => {
      throw new Error(`${String(error)} in:\n${this.#lines}\n${this.text}`);
    });
  }
}

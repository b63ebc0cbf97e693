/**
 * The connection to the supervisor, which is the program that started the processes. Its socket is in its data folder,
 * and only this user can open it. While a page is open, it reports the state of each process. It also starts and stops
 * processes for the page.
 */
import { request } from 'node:http';

const LOOK_EVERY_MS = 250;
const ANSWER_MS_MAX = 15_000;
/** In characters: the beginning of a file, encoded as JSON. */
const ANSWER_LENGTH_MAX = 4 * 1024 * 1024;

/** `GET /processes` returns an array of these. */
export interface SupervisedProcess {
  /** 0: a proxy. */
  readonly node: number;
  readonly name: string;
  readonly state: 'up' | 'down' | 'paused';
}

export const PROCESS_ACTS = ['kill', 'stop', 'start', 'pause', 'resume', 'remove-node'] as const;
export type ProcessAct = (typeof PROCESS_ACTS)[number] | 'add-node';

export class Supervisor {
  readonly #socketPath: string;
  readonly #changed: (node: number, state: SupervisedProcess['state']) => void;
  #processes: readonly SupervisedProcess[] = [];
  #timer: NodeJS.Timeout | null = null;

  /** `changed`: called when the state of a node has changed. */
  constructor(
    socketPath: string,
    changed: (node: number, state: SupervisedProcess['state']) => void,
  ) {
    this.#socketPath = socketPath;
    this.#changed = changed;
  }

  begin(): void {
    this.#look();
    this.#timer ??= setInterval(() => this.#look(), LOOK_EVERY_MS);
  }

  end(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    this.#processes = [];
  }

  /** Null: unknown. */
  stateOf(node: number): SupervisedProcess['state'] | null {
    return this.#processes.find((each) => each.node === node)?.state ?? null;
  }

  nameOf(node: number): string | null {
    return this.#processes.find((each) => each.node === node)?.name ?? null;
  }

  /** Null: it is done, or has begun; else why not. `node`: 0 for `add-node`. */
  async act(type: ProcessAct, node: number): Promise<string | null> {
    const { status, text } = await this.#ask('POST', '/act', JSON.stringify({ type, node }));
    this.#look();
    return status === 200 ? null : text;
  }

  /**
   * The files of a node that does not run, as `GET /api/files` returns them: all names, or the beginning of one file.
   */
  async files(node: number, path: string): Promise<unknown> {
    const { status, text } = await this.#ask('GET', `/files/${node}/${path}`);
    if (status !== 200) throw new Error(text);
    return JSON.parse(text);
  }

  #look(): void {
    this.#ask('GET', '/processes').then(
      ({ status, text }) => {
        if (status === 200) this.#heard(JSON.parse(text) as SupervisedProcess[]);
      },
      () => {
        this.#processes = [];
      },
    );
  }

  #heard(processes: readonly SupervisedProcess[]): void {
    const before = this.#processes;
    this.#processes = processes;
    for (const { node, state } of processes) {
      const was = before.find((each) => each.node === node)?.state;
      if (node !== 0 && was !== undefined && was !== state) this.#changed(node, state);
    }
  }

  #ask(
    method: string,
    path: string,
    body?: string,
  ): Promise<{ readonly status: number; readonly text: string }> {
    return new Promise((resolve, reject) => {
      const asked = request(
        { socketPath: this.#socketPath, method, path, timeout: ANSWER_MS_MAX },
        (response) => {
          let text = '';
          response.setEncoding('utf8');
          response.on('data', (piece: string) => {
            text += piece;
            if (text.length > ANSWER_LENGTH_MAX) asked.destroy(new Error('the answer is too long'));
          });
          response.on('end', () =>
            resolve({ status: response.statusCode ?? 0, text: text.trim() }),
          );
          response.on('error', reject);
        },
      );
      asked.on('timeout', () => asked.destroy(new Error('no answer in time')));
      asked.on('error', (error) =>
        reject(
          new Error(
            `cannot reach the program that started the processes (npm start): ${error.message}`,
          ),
        ),
      );
      asked.end(body);
    });
  }
}

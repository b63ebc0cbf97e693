/**
 * A client of the supervisor: the program of `npm start`, which owns the processes of a local cluster. The dashboard
 * uses it to show the state of each process, and to start and stop nodes. It speaks HTTP over a Unix socket that only
 * the same user can open.
 */
import { request } from 'node:http';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';
import type { Piece } from './file-parts.js';

const POLL_INTERVAL_MS = 250;
const PROXY_ID = 0;
/** An action may wait for a process to end. */
const ACTION_TIMEOUT_MS = 15_000;
const READ_TIMEOUT_MS = 5_000;
/** The limit of an answer, in characters. The longest answer is a piece of a file, encoded as JSON. */
const ANSWER_LENGTH_MAX = 4 * 1024 * 1024;
const UNREACHABLE = `cannot reach the program that started the processes (${COMMAND_NAMES.start})`;
const SUSPENDED = 'If you have suspended it with Ctrl+Z, type fg in its terminal';

/** `GET /processes` returns an array of these. */
export interface SupervisedProcess {
  /** The id of the node, or `PROXY_ID`. */
  readonly node: number;
  readonly name: string;
  readonly state: 'up' | 'down' | 'paused';
}

export const PROCESS_ACTIONS = ['kill', 'stop', 'start', 'pause', 'resume', 'remove-node'] as const;
export type ProcessAction = (typeof PROCESS_ACTIONS)[number] | 'add-node';

export type ProcessListener = (node: number, state: SupervisedProcess['state']) => void;

export class Supervisor {
  readonly #socketPath: string;
  readonly #onChange: ProcessListener;
  #processes: readonly SupervisedProcess[] = [];
  #timer: NodeJS.Timeout | null = null;

  constructor(socketPath: string, onChange: ProcessListener) {
    this.#socketPath = socketPath;
    this.#onChange = onChange;
  }

  startPolling(): void {
    this.#poll();
    this.#timer ??= setInterval(() => this.#poll(), POLL_INTERVAL_MS);
  }

  stopPolling(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    this.#processes = [];
  }

  /** Returns null if the supervisor has not reported this node. */
  processState(node: number): SupervisedProcess['state'] | null {
    return this.#processes.find((each) => each.node === node)?.state ?? null;
  }

  nameOf(node: number): string | null {
    return this.#processes.find((each) => each.node === node)?.name ?? null;
  }

  /** Resolves with the reason for a refusal, or null if the action is done or has begun. `add-node` takes node 0. */
  async applyAction(type: ProcessAction, node: number): Promise<string | null> {
    // A suspended supervisor would find the action when it continues, and kill a node long after the click.
    await this.#request('GET', '/processes');
    const { status, text } = await this.#request('POST', '/act', JSON.stringify({ type, node }));
    this.#poll();
    return status === 200 ? null : text;
  }

  listFiles(node: number): Promise<unknown> {
    return this.#get(`/files/${node}/`);
  }

  /** Reads a piece of a stopped node's file. */
  async readFile(node: number, path: string, offset: number, length: number): Promise<Piece> {
    const answer = await this.#get(`/files/${node}/${path}?offset=${offset}&length=${length}`);
    const { data, bytes } = answer as { data: string; bytes: number };
    return { data: Buffer.from(data, 'base64'), bytes };
  }

  async #get(path: string): Promise<unknown> {
    const { status, text } = await this.#request('GET', path);
    if (status !== 200) throw new Error(text);
    return JSON.parse(text);
  }

  #poll(): void {
    this.#request('GET', '/processes').then(
      ({ status, text }) => {
        if (status === 200) this.#update(JSON.parse(text) as SupervisedProcess[]);
      },
      () => {
        this.#processes = [];
      },
    );
  }

  #update(processes: readonly SupervisedProcess[]): void {
    const before = this.#processes;
    this.#processes = processes;
    for (const { node, state } of processes) {
      const previous = before.find((each) => each.node === node)?.state;
      if (node !== PROXY_ID && previous !== undefined && previous !== state)
        this.#onChange(node, state);
    }
  }

  async #request(method: string, path: string, body?: string) {
    const timeout = method === 'GET' ? READ_TIMEOUT_MS : ACTION_TIMEOUT_MS;
    const outgoing = request({ socketPath: this.#socketPath, method, path, timeout });
    outgoing.on('timeout', () => outgoing.destroy(new Error(`no answer within ${timeout} ms`)));
    return new Promise<{ status: number; text: string }>((resolve, reject) => {
      outgoing.on('response', (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
          if (text.length > ANSWER_LENGTH_MAX)
            outgoing.destroy(new Error(`its answer exceeds ${ANSWER_LENGTH_MAX} characters`));
        });
        response.on('end', () => resolve({ status: response.statusCode ?? 0, text: text.trim() }));
        response.on('error', reject);
      });
      outgoing.on('error', ({ message }) =>
        reject(new Error(`${UNREACHABLE}: ${message}. ${SUSPENDED}`)),
      );
      outgoing.end(body);
    });
  }
}

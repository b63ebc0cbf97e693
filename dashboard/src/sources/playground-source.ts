/** The playground: a simulated cluster in a worker. */
import { batch } from '@preact/signals';
import type { Action, ActionResult, Moment, Start } from '../../../simulator/playground/index.js';
import { endOfPrefix, fromText } from '../data/bytes.js';
import type { KeyStore } from '../data/key-store.js';
import { isAlone, urlOf } from '../state/files.js';
import type { FromWorker, Place, Question, ToWorker } from './messages.js';
import type {
  ActionAnswer,
  Playable,
  Script,
  ShownFile,
  ReplicaKeys,
  SourceEvents,
} from './source.js';
import { translate } from '../views/translations.js';

/** The path of the worker's file; the build sets it. */
declare const WORKER_FILE: string;

const REPLICA_KEYS_MAX = 100;

type Waiting = {
  readonly resolve: (answer: never) => void;
  readonly reject: (error: Error) => void;
};

export type Beginning =
  | { readonly start: Start }
  | { readonly link: string }
  | {
      readonly lesson: { readonly name: string; readonly text: string; readonly ruleOff: boolean };
    };

export class PlaygroundSource implements Playable {
  readonly kind = 'playground';
  readonly readOnly = null;
  readonly store: KeyStore = {
    range: (query) => this.#ask({ type: 'range', node: 0, query }),
    followDeletions: async (key, _revision, deleted) =>
      deleted(await this.#ask({ type: 'deletions', key })),
  };
  readonly #worker = new Worker(urlOf(WORKER_FILE), {
    // A page that was opened from a file may not start a worker as a module.
    type: isAlone ? 'classic' : 'module',
    name: 'playground',
  });
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;

  /** A link continues at the end of its script; a start begins a new cluster. */
  constructor(from: Beginning, events: SourceEvents) {
    this.#worker.onmessage = ({ data }: MessageEvent<FromWorker>) => {
      this.#heard(data, events);
    };
    this.#worker.onerror = ({ message }: Partial<ErrorEvent>) => {
      const why = message ?? 'cannot load it, because the proxy does not answer';
      events.trouble(`the playground stopped: ${why}`);
    };
    if ('link' in from) this.#tell({ type: 'load', link: from.link });
    else if ('lesson' in from) this.#tell({ type: 'lesson', ...from.lesson });
    else this.#tell({ type: 'start', start: from.start });
  }

  play(speed: number): void {
    this.#tell({ type: 'play', speed });
  }

  step(): void {
    this.#tell({ type: 'step' });
  }

  playTo(from: Place, to: Place): void {
    this.#tell({ type: 'play-to', from, to });
  }

  async applyAction(action: Action): Promise<ActionAnswer> {
    const result = await this.#ask<ActionResult>({ type: 'action', action });
    return result.ok ? result : { ok: false, reason: translate(result.reason) };
  }

  forkAt(moment: Moment): Promise<void> {
    return this.#ask({ type: 'fork', moment });
  }

  script(): Promise<{ readonly script: Script; readonly link: string; readonly hash: string }> {
    return this.#ask({ type: 'script' });
  }

  keys(node: number, prefix: string): Promise<ReplicaKeys> {
    const from = fromText(prefix);
    const query = { from, to: endOfPrefix(from), limit: REPLICA_KEYS_MAX };
    return this.#ask({ type: 'range', node, query });
  }

  files(node: number): Promise<readonly ShownFile[]> {
    return this.#ask({ type: 'files', node });
  }

  readFile(node: number, path: string): Promise<string> {
    return this.#ask({ type: 'read-file', node, path });
  }

  close(): void {
    this.#worker.terminate();
  }

  #heard(message: FromWorker, events: SourceEvents): void {
    switch (message.type) {
      case 'frame':
        events.lines(message.lines);
        if (message.calls !== null) events.calls(message.calls);
        events.frame(message);
        return;
      case 'past':
        batch(() => {
          for (const each of message.pictures) this.#heard(each, events);
        });
        return;
      case 'restarted':
        events.restarted();
        return;
      case 'forked':
        events.forked(message.atMs);
        return;
      case 'lesson':
        events.lesson?.(message.steps);
        return;
      case 'held':
        events.held?.();
        return;
      case 'trouble':
        events.trouble(message.text);
        return;
      case 'answer':
        this.#settle(message.id)?.resolve(message.answer as never);
        return;
      case 'refused':
        this.#settle(message.id)?.reject(new Error(message.reason));
    }
  }

  #settle(id: number): Waiting | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiting;
  }

  #ask<Answer>(question: Question): Promise<Answer> {
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#tell({ type: 'ask', id, question });
    });
  }

  #tell(message: ToWorker): void {
    this.#worker.postMessage(message);
  }
}

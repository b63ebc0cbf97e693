/**
 * The `Source` for the playground, a simulated cluster. The simulation runs in a web worker (worker.ts), so that it
 * never blocks the drawing. This class turns calls into messages to the worker, and its messages into `SourceEvents`.
 */
import { batch } from '@preact/signals';
import type { Action, ActionResult, Moment, Start } from '#simulator/playground/index.js';
import { endOfPrefix, fromText, type Bytes } from '../data/bytes.js';
import type { KeyStore } from '../data/key-store.js';
import { assetUrl, isStandalone } from '../state/assets.js';
import { translate } from '../texts/translations.js';
import type { FromWorker, LessonStep, ToWorker, WorkerRequest } from './messages.js';
import type {
  ActionAnswer,
  DataFile,
  FilePart,
  Playable,
  ReplicaKeys,
  Script,
  SourceEvents,
} from './source.js';

/** The path of the worker's file; the build sets it. */
declare const WORKER_FILE: string;

const REPLICA_KEYS_MAX = 100;
/** With this id, the worker reads from the node with the highest applied index. */
const MOST_UP_TO_DATE_NODE = 0;

type PendingRequest = {
  readonly resolve: (answer: never) => void;
  readonly reject: (error: Error) => void;
};

export type PlaygroundOrigin =
  | { readonly start: Start }
  | { readonly link: string }
  | {
      readonly lesson: { readonly name: string; readonly text: string; readonly ruleOff: boolean };
    };

export class PlaygroundSource implements Playable {
  readonly kind = 'playground';
  /** A link may contain a real cluster too. Only the worker reads it, so it counts as real until the run begins. */
  hasRealData: boolean;
  readonly readOnlyReason = null;
  readonly store: KeyStore = {
    range: (query) => this.#request({ type: 'range', node: MOST_UP_TO_DATE_NODE, query }),
    followDeletions: async (key, _revision, onDeleted) =>
      onDeleted(await this.#request({ type: 'deletions', key })),
  };
  readonly #worker = new Worker(assetUrl(WORKER_FILE), {
    // A page that was opened from a file may not start a worker as a module.
    type: isStandalone ? 'classic' : 'module',
    name: 'playground',
  });
  readonly #pending = new Map<number, PendingRequest>();
  #lastRequestId = 0;
  /** While it is suspended, the messages that were still on their way wait here. */
  #held: (() => void)[] | null = null;

  /** `origin` is the settings of a new cluster, a shared link whose recorded actions are replayed, or a lesson. */
  constructor(origin: PlaygroundOrigin, events: SourceEvents) {
    this.hasRealData = 'link' in origin || ('start' in origin && origin.start.files !== undefined);
    this.#worker.onmessage = ({ data }: MessageEvent<FromWorker>) => {
      if (data.type === 'frame') this.#post({ type: 'frame-received' });
      if (this.#held === null) this.#receive(data, events);
      else this.#held.push(() => this.#receive(data, events));
    };
    this.#worker.onerror = ({ message }: Partial<ErrorEvent>) => {
      const reason = message ?? 'cannot load it, because the proxy does not answer';
      events.error(`the playground stopped: ${reason}`);
    };
    if ('link' in origin) this.#post({ type: 'load', link: origin.link });
    else if ('lesson' in origin) this.#post({ type: 'lesson', ...origin.lesson });
    else this.#post({ type: 'start', start: origin.start });
  }

  play(speed: number): void {
    this.#post({ type: 'play', speed });
  }

  step(): void {
    this.#post({ type: 'step' });
  }

  playStep(step: LessonStep): void {
    this.#post({ type: 'play-step', step });
  }

  leaveLesson(): void {
    this.#post({ type: 'leave-lesson' });
  }

  async applyAction(action: Action): Promise<ActionAnswer> {
    const result = await this.#request<ActionResult>({ type: 'action', action });
    return result.ok ? result : { ok: false, reason: translate(result.reason) };
  }

  forkAt(moment: Moment): Promise<void> {
    return this.#request({ type: 'fork', moment });
  }

  script(
    moment: Moment | null,
  ): Promise<{ readonly script: Script; readonly link: string; readonly hash: string }> {
    return this.#request({ type: 'script', moment });
  }

  keys(node: number, prefix: string, from: Bytes): Promise<ReplicaKeys> {
    const first = fromText(prefix);
    const query = { from: from || first, to: endOfPrefix(first), limit: REPLICA_KEYS_MAX };
    return this.#request({ type: 'range', node, query });
  }

  files(node: number): Promise<readonly DataFile[]> {
    return this.#request({ type: 'files', node });
  }

  /** The simulated disk is in memory anyway, so a file is one part. */
  async readFile(node: number, path: string): Promise<FilePart> {
    const text: string = await this.#request({ type: 'read-file', node, path });
    const bytes = new Blob([text]).size;
    return { text, start: 0, end: bytes, bytes };
  }

  /** Stops the time and the events, but keeps the cluster. */
  suspend(): void {
    this.play(0);
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const deliver of held) deliver();
  }

  close(): void {
    this.#worker.terminate();
  }

  #receive(message: FromWorker, events: SourceEvents): void {
    switch (message.type) {
      case 'frame':
        events.lines(message.lines);
        if (message.calls !== null) events.calls(message.calls);
        events.frame(message);
        return;
      case 'past':
        batch(() => {
          for (const each of message.frames) this.#receive(each, events);
        });
        return;
      case 'restarted':
        this.hasRealData = message.isCopy;
        events.restarted();
        return;
      case 'forked':
        events.forked(message.atMs);
        return;
      case 'lesson':
        events.lesson?.(message.steps);
        return;
      case 'step-ended':
        events.stepEnded?.();
        return;
      case 'error':
        events.error(message.text);
        return;
      case 'answer':
        this.#takePending(message.id)?.resolve(message.answer as never);
        return;
      case 'refused':
        this.#takePending(message.id)?.reject(new Error(message.reason));
    }
  }

  #takePending(id: number): PendingRequest | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    return pending;
  }

  #request<Answer>(request: WorkerRequest): Promise<Answer> {
    this.#lastRequestId += 1;
    const id = this.#lastRequestId;
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve, reject });
      this.#post({ type: 'request', id, request });
    });
  }

  #post(message: ToWorker): void {
    this.#worker.postMessage(message);
  }
}

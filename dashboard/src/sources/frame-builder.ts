/** Builds the playground's frames. It remembers what the page has received, so that a frame has only what is new. */
import { isRecording } from '#simulator/exercises/recording.js';
import type { Moment, Playground } from '#simulator/playground/index.js';
import type { FrameMessage, NodeValues } from './messages.js';

const CALLS_MAX = 30;
const VALUES_MAX = 3;
/** Differs from every real moment, so the next frame is always sent. */
const NO_MOMENT: Moment = { events: -1, atMs: -1, actions: -1 };

export class FrameBuilder {
  #sentMoment = NO_MOMENT;
  #sentLines = 0;
  #sentCallsFingerprint = '';

  /** The page has nothing of a new run. */
  restart(): void {
    this.#sentMoment = NO_MOMENT;
    this.#sentLines = 0;
    this.#sentCallsFingerprint = '';
  }

  /** The page keeps its feed up to the fork, but needs the calls again. */
  fork(rewound: Playground): void {
    this.#sentLines = rewound.feed().length;
    this.#sentCallsFingerprint = '';
  }

  /** Returns the current frame and marks it as sent. The array is empty if nothing has changed. */
  take(cluster: Playground, withValues: boolean): readonly FrameMessage[] {
    const { moment } = cluster;
    if (isSameMoment(moment, this.#sentMoment)) return [];
    this.#sentMoment = moment;

    const lines = cluster.feed(this.#sentLines);
    this.#sentLines += lines.length;

    const latestCalls = cluster.calls().slice(-CALLS_MAX);
    const fingerprint = latestCalls.map(({ call, outcome }) => `${call}${outcome}`).join();
    const calls = fingerprint === this.#sentCallsFingerprint ? null : latestCalls;
    this.#sentCallsFingerprint = fingerprint;

    const values = withValues ? readValues(cluster) : {};
    // The rule of an exercise is a long recording of its decisions, and has no name.
    const rulesOff = (cluster.start.rulesOff ?? []).map((rule) =>
      isRecording(rule) ? 'exercise' : rule,
    );
    return [{ type: 'frame', status: cluster.status(), moment, rulesOff, values, lines, calls }];
  }
}

const isSameMoment = (a: Moment, b: Moment): boolean =>
  a.atMs === b.atMs && a.events === b.events && a.actions === b.actions;

function readValues(cluster: Playground): NodeValues {
  return Object.fromEntries(
    [...cluster.names()].map(([node, name]) => [
      name,
      cluster.keys(node, VALUES_MAX).map(({ key, value }) => `${key}=${value}`),
    ]),
  );
}

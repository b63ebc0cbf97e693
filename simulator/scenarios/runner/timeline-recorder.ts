/**
 * Collects the data for the timeline in a scenario's report. The interpreter passes it every view of the cluster, and
 * it joins equal states of a node into spans.
 */
import type { Moment, Span } from './record.js';
import type { NodeView, View } from './stage.js';

type OpenSpan = { -readonly [Field in keyof Span]: Span[Field] };

export class TimelineRecorder {
  readonly spans: Span[] = [];
  readonly moments: Moment[] = [];
  /** The newest span of each node, by id. It grows until the node's state, role or term changes. */
  readonly #open = new Map<number, OpenSpan>();

  recordView(view: View): void {
    for (const node of view.nodes) this.#recordNode(node, view.atMs);
  }

  recordMoment(moment: Moment): void {
    this.moments.push(moment);
  }

  #recordNode({ id, name, state, role, term }: NodeView, atMs: number): void {
    const open = this.#open.get(id);
    if (open !== undefined) {
      open.toMs = atMs;
      const hasNoRole = state === 'down' || state === 'starting';
      const isUnchanged = hasNoRole || (open.role === role && open.term === term);
      if (open.state === state && isUnchanged) return;
    }
    const span = { name, state, role, term, fromMs: atMs, toMs: atMs };
    this.#open.set(id, span);
    this.spans.push(span);
  }
}

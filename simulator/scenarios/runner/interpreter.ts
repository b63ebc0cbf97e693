/**
 * Executes the statements of a scenario, one at a time, for ./runner.ts. It turns each statement into requests to
 * the stage (stage.ts), polls until the result is known or a timeout expires, and returns a verdict.
 */
import type { CallSpec, Command, Condition, Scenario, Statement } from '../language/syntax.js';
import { checkCondition } from './condition-checks.js';
import { findLeader, NameResolver } from './name-resolver.js';
import { checkOutcome, describeOutcome } from './outcome-checks.js';
import type { ScenarioRunOptions } from './run-options.js';
import { toStageActions, type FaultCommand } from './stage-actions.js';
import { applyAction, passTime, readCall, readView, type StageTask } from './stage-requests.js';
import type { StageAction, View } from './stage.js';
import { TimelineRecorder } from './timeline-recorder.js';
import { verdict, type Verdict } from './view-checks.js';

/** The polling interval while a condition or an answer is awaited. */
const POLL_INTERVAL_MS = 10;
/** The polling interval during `wait`. It only records the state of the nodes. */
const WAIT_POLL_INTERVAL_MS = 50;
/** `expect pending` holds if no answer comes within this time. */
const PENDING_MS = 1_000;
/** A client reports a time-out at most this much later than its time limit. */
const TIMEOUT_MARGIN_MS = 2_000;
/** The default timeout of a statement is this time, plus the time for a few elections. */
const BASE_TIMEOUT_MS = 10_000;
const ELECTIONS_AWAITED = 3;
/** The maximum election timeout of a node without a fixed one. */
const ELECTION_MS_MAX = 2_000;

type Until = Extract<Command, { readonly type: 'until' }>;
type Expect = Extract<Command, { readonly type: 'expect' }>;

export class Interpreter {
  readonly recorder = new TimelineRecorder();
  readonly #resolver = new NameResolver();
  readonly #speedUp: number;
  readonly #defaultTimeoutMs: number;

  constructor({ settings, cluster }: Scenario, { fast, timeoutFactor = 1 }: ScenarioRunOptions) {
    this.#speedUp = fast ? settings.fast : 1;
    const longest = Math.max(...cluster.electionMs.map((ms) => ms ?? ELECTION_MS_MAX));
    this.#defaultTimeoutMs =
      (BASE_TIMEOUT_MS + (ELECTIONS_AWAITED * longest) / this.#speedUp) * timeoutFactor;
  }

  /** Reads the state of the cluster, and records it for the timeline of the report. */
  *readView(): StageTask<View> {
    const view = yield* readView();
    this.recorder.recordView(view);
    return view;
  }

  *execute({ command, text }: Statement): StageTask<Verdict> {
    switch (command.type) {
      case 'call':
        return yield* this.#call(command.call, text);
      case 'fill':
        return yield* this.#fill(command.count, text);
      case 'wait':
        yield* this.#wait(this.#scale(command.ms));
        return verdict(true, '');
      case 'until':
        return yield* this.#until(command);
      case 'expect':
        return yield* this.#expect(command);
      default:
        return yield* this.#injectFault(command, text);
    }
  }

  /** Shortens a duration of the scenario in a fast run. */
  #scale(ms: number): number {
    return ms / this.#speedUp;
  }

  *#wait(ms: number): StageTask<void> {
    const end = (yield* this.readView()).atMs + ms;
    for (;;) {
      const { atMs } = yield* this.readView();
      if (atMs >= end) return;
      yield* passTime(Math.min(WAIT_POLL_INTERVAL_MS, end - atMs));
    }
  }

  *#injectFault(command: FaultCommand, text: string) {
    const view = yield* this.readView();
    const plan = toStageActions(command, view, this.#resolver);
    if (typeof plan === 'string') return verdict(false, plan);
    const { actions, name, kind, description } = plan;
    if ('node' in command && command.node === 'leader') this.#resolver.rememberLeader(view);
    for (const stageAction of actions) {
      const result = yield* applyAction(stageAction, 0);
      if (result.ok) continue;
      this.recorder.recordMoment({ atMs: view.atMs, name, kind, text, ok: false });
      return verdict(false, result.reason);
    }
    this.recorder.recordMoment({ atMs: view.atMs, name, kind, text, ok: true });
    return verdict(true, description);
  }

  *#call(spec: CallSpec, text: string): StageTask<Verdict> {
    const view = yield* this.readView();
    const node = spec.via === 'proxy' ? null : this.#resolver.find(spec.via, view);
    if (spec.via !== 'proxy' && node === null) return verdict(false, `${spec.via} is not known`);
    const pending = spec.outcome?.type === 'pending';
    const waitMs = this.#waitFor(spec, pending);
    const result = yield* applyAction(
      toStageAction(spec, node?.id ?? 'proxy'),
      this.#timeoutMs(spec),
    );
    const kind = spec.kind === 'get' ? 'read' : 'write';
    const moment = { atMs: view.atMs, name: node?.name ?? '', kind, text } as const;
    if (!result.ok || result.call === undefined) {
      this.recorder.recordMoment({ ...moment, ok: false });
      return verdict(false, result.ok ? 'the stage gave it no number' : result.reason);
    }
    if (spec.as !== null) this.#resolver.nameCall(spec.as, result.call);
    const check = yield* this.#awaitOutcome(result.call, spec, waitMs);
    this.recorder.recordMoment({ ...moment, ok: check.holds });
    return check;
  }

  *#fill(count: number, text: string): StageTask<Verdict> {
    for (let i = 1; i <= count; i += 1) {
      const check = yield* this.#call(fillCall(i), text);
      if (!check.holds) return verdict(false, `write ${i}: ${check.description}`);
    }
    return verdict(true, `${count} writes are done`);
  }

  /** The time limit of the client. */
  #timeoutMs({ withinMs }: CallSpec): number {
    return withinMs === null ? this.#defaultTimeoutMs : this.#scale(withinMs);
  }

  /** How long this class waits for the result. */
  #waitFor({ withinMs }: CallSpec, pending: boolean): number {
    if (pending) return this.#scale(PENDING_MS);
    return withinMs === null ? this.#defaultTimeoutMs : this.#scale(withinMs) + TIMEOUT_MARGIN_MS;
  }

  *#awaitOutcome(call: number, { outcome }: CallSpec, waitMs: number): StageTask<Verdict> {
    if (outcome === null) return verdict(true, 'sent');
    const end = (yield* this.readView()).atMs + waitMs;
    for (;;) {
      const view = yield* this.readView();
      const progress = yield* readCall(call);
      const check = checkOutcome(outcome, progress, view);
      const isOver = view.atMs >= end || progress.state !== 'pending';
      if (isOver && check.holds) return check;
      if (isOver)
        return verdict(false, `${check.description}; expected ${describeOutcome(outcome)}`);
      yield* passTime(Math.min(POLL_INTERVAL_MS, end - view.atMs));
    }
  }

  *#until({ condition, withinMs, as }: Until): StageTask<Verdict> {
    const begin = yield* this.readView();
    const end = begin.atMs + (withinMs === null ? this.#defaultTimeoutMs : this.#scale(withinMs));
    for (;;) {
      const view = yield* this.readView();
      const check = yield* checkCondition(condition, view, this.#resolver);
      if (check.holds) {
        this.#rememberLeader(condition, view, as);
        return check;
      }
      if (view.atMs >= end) {
        const waited = Math.round(view.atMs - begin.atMs);
        return verdict(false, `not so after ${waited} ms: ${check.description}`);
      }
      yield* passTime(Math.min(POLL_INTERVAL_MS, end - view.atMs));
    }
  }

  #rememberLeader(condition: Condition, view: View, as: string | null): void {
    if (condition.type !== 'leader' && condition.type !== 'new-leader') return;
    this.#resolver.rememberLeader(view);
    const leader = findLeader(view);
    if (as !== null && leader !== null) this.#resolver.nameLeader(as, leader.id);
  }

  *#expect({ condition, forMs }: Expect): StageTask<Verdict> {
    const end = (yield* this.readView()).atMs + (forMs === null ? 0 : this.#scale(forMs));
    for (;;) {
      const view = yield* this.readView();
      const check = yield* checkCondition(condition, view, this.#resolver);
      if (!check.holds || view.atMs >= end) return check;
      yield* passTime(Math.min(POLL_INTERVAL_MS, end - view.atMs));
    }
  }
}

function fillCall(i: number): CallSpec {
  return {
    kind: 'set',
    key: `fill-${i}`,
    value: String(i),
    via: 'proxy',
    stale: false,
    as: null,
    withinMs: null,
    outcome: { type: 'done' },
  };
}

function toStageAction(
  { kind, key, value, stale, once }: CallSpec,
  via: 'proxy' | number,
): StageAction {
  switch (kind) {
    case 'set':
      return { type: 'set', key, value: value ?? '', via, ...(once && { once }) };
    case 'get':
      return { type: 'get', key, via, stale };
    case 'delete':
      return { type: 'delete', key, via };
  }
}

/**
 * The stage (stage.ts) that runs scenarios in the playground, in simulated time. It answers each request at once, so a
 * whole scenario takes only a moment. The dashboard's lessons and the tests use it.
 */
import { toEnglish } from '#core/events/phrase.js';
import type { FeedLine, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import {
  Playground,
  type CallStatus,
  type ResolveRules,
  type Start,
} from '../../playground/index.js';
import type { Scenario } from '../language/syntax.js';
import { findLeader } from './name-resolver.js';
import type { ScenarioRunRecord } from './record.js';
import type { ScenarioRunOptions } from './run-options.js';
import { runScenario } from './runner.js';
import type {
  Answer,
  CallView,
  LogView,
  NodeView,
  ProcessState,
  StageAction,
  StageRequest,
  StageResult,
  SnapshotFile,
  View,
  WorldSpec,
} from './stage.js';

/** This is more entries than the log of any scenario has. */
const LOG_CELLS = 1_000;
const SNAPSHOT_FILE = /^snapshots\/\d+\.jsonl$/;

export interface PlaygroundStageOptions {
  /** Finds mutants by name. */
  readonly resolve: ResolveRules;
  /** Returns the hexadecimal SHA-256 of a text's UTF-8 bytes. */
  readonly sha256: (text: string) => string;
}

interface CachedView {
  readonly events: number;
  readonly actions: number;
  readonly view: View;
}

export class PlaygroundStage {
  #playground: Playground | null = null;
  #cache: CachedView | null = null;

  constructor(private readonly options: PlaygroundStageOptions) {}

  /** Throws before the scenario has begun. */
  get playground(): Playground {
    if (this.#playground === null) throw new Error('the scenario has not begun');
    return this.#playground;
  }

  /** Runs a whole scenario in a new playground. */
  run(scenario: Scenario, options: ScenarioRunOptions): ScenarioRunRecord {
    const run = runScenario(scenario, options);
    let turn = run.next();
    while (turn.done !== true) turn = run.next(this.#answer(turn.value));
    return turn.value;
  }

  #answer(request: StageRequest): Answer {
    switch (request.type) {
      case 'begin':
        this.#cache = null;
        this.#playground = new Playground(toStart(request.world), this.options.resolve);
        return { type: 'begin' };
      case 'step':
        return { type: 'step' };
      case 'action':
        return { type: 'action', result: this.#applyAction(request.action, request.timeoutMs) };
      case 'pass':
        this.playground.advance(request.ms);
        return { type: 'pass' };
      case 'view':
        return { type: 'view', view: this.#readView() };
      case 'call':
        return { type: 'call', call: findCall(this.playground.calls(), request.call) };
      case 'log':
        return { type: 'log', log: readLog(this.playground, request.node) };
      case 'version': {
        const keys = this.playground.keys(request.node);
        const version = keys.find(({ key }) => key === request.key)?.version ?? 0;
        return { type: 'version', version };
      }
      case 'files':
        return { type: 'files', files: this.#readSnapshots() };
      case 'events': {
        const lines = this.playground.feed().filter(isReported).slice(request.from);
        return {
          type: 'events',
          nodeEvents: lines.map(({ atMs, node, text }) => ({ atMs, node, text })),
        };
      }
    }
  }

  /** As on real processes, a transfer to the leader succeeds. */
  #applyAction(action: StageAction, timeoutMs: number): StageResult {
    if (action.type === 'transfer' && findLeader(this.#readView())?.id === action.to)
      return { ok: true };
    const result = this.playground.applyAction('via' in action ? { ...action, timeoutMs } : action);
    return result.ok ? result : { ok: false, reason: toEnglish(result.reason) };
  }

  /** Reuses the last view if there was no event, because then only the time has changed. */
  #readView(): View {
    const { events, atMs, actions } = this.playground.moment;
    if (this.#cache?.events !== events || this.#cache.actions !== actions) {
      this.#cache = { events, actions, view: toView(this.playground) };
    }
    return { ...this.#cache.view, atMs };
  }

  #readSnapshots(): readonly SnapshotFile[] {
    const { playground } = this;
    const running = playground.status(0).members.filter(({ state }) => state === 'up');
    return running.map(({ node }) => {
      const paths = playground.files(node).map(({ path }) => path);
      const path =
        paths
          .filter((each) => SNAPSHOT_FILE.test(each))
          .sort()
          .at(-1) ?? '';
      const sha256 = path === '' ? '' : this.options.sha256(playground.readFile(node, path));
      return { node, path, sha256 };
    });
  }
}

function toStart(world: WorldSpec): Start {
  const { names, electionMs, adaptive, seed, snapshotEntries, heartbeatMs, linkMs, diskMs } = world;
  return {
    seed,
    nodes: names.length,
    electionMs,
    ...(adaptive && { adaptive }),
    ...(world.unbatched && { unbatched: true }),
    ...(snapshotEntries !== null && { snapshotEntries }),
    ...(heartbeatMs !== null && { heartbeatMs }),
    ...(linkMs !== null && { linkMs }),
    ...(diskMs !== null && { diskMs }),
    rulesOff: world.rulesOff,
  };
}

function toView(playground: Playground): View {
  const { atMs, members } = playground.status(0);
  return {
    atMs,
    nodes: members.map(toNodeView),
    broken: playground.broken().join('; '),
    messages: playground.messages(),
  };
}

function toNodeView({ node, name, state, status, seenMsAgo }: MemberStatus): NodeView {
  return {
    id: node,
    name,
    state: toProcessState(state, status !== undefined && seenMsAgo === 0),
    role: status?.role ?? 'follower',
    term: status?.term ?? 0,
    leader: status?.leader ?? 0,
    lastIndex: status?.lastIndex ?? 0,
    commitIndex: status?.commitIndex ?? 0,
    appliedIndex: status?.appliedIndex ?? 0,
    snapshotIndex: status?.snapshot?.index ?? 0,
    timeoutMs: status?.timeout?.ms ?? 0,
  };
}

function toProcessState(state: string, hasStatus: boolean): ProcessState {
  if (state === 'up') return hasStatus ? 'up' : 'starting';
  return state === 'paused' ? 'paused' : 'down';
}

function findCall(calls: readonly CallStatus[], number: number): CallView {
  const call = calls.find((each) => each.call === number);
  if (call === undefined) throw new RangeError(`there is no call ${number}`);
  const { outcome, code, revision, servedBy, value, action } = call;
  if (outcome === 'pending') return { state: 'pending' };
  if (outcome !== 'ok') return { state: 'failed', code, outcome };
  return { state: 'answered', revision, servedBy, ...(action.type === 'get' && { value }) };
}

function readLog(playground: Playground, id: number): LogView {
  const status = playground.status(LOG_CELLS).members.find(({ node }) => node === id)?.status;
  return { firstIndex: status?.firstIndex ?? 1, terms: status?.log.map(({ term }) => term) ?? [] };
}

/** Excludes routine entries, and the results of calls, because the statements contain them. */
function isReported({ kind, node }: FeedLine): boolean {
  return !['answer', 'call', 'routine'].includes(kind) && (node !== 0 || kind !== 'action');
}

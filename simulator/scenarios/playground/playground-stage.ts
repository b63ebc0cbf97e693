/** Runs scenarios in the playground: production state machines in simulated time. It answers at once. */
import {
  Playground,
  type Act,
  type CallStatus,
  type Resolve,
  type Start,
} from '../../playground/index.js';
import type { FeedLine, MemberStatus } from '../../../proto/generated/relevo/v1/status.js';
import type {
  Answer,
  StageRequest,
  CallView,
  LogView,
  NodeStanding,
  NodeView,
  StageAct,
  StageResult,
  StateFile,
  View,
  WorldSpec,
} from '../language/index.js';
import { leaderIn } from '../language/name-resolver.js';
import { toEnglish } from '../../../core/events/phrase.js';

/** More entries than the log of any scenario has. */
const CELLS = 1_000;
const STATE_FILE = /^data\/\d+\.jsonl$/;

export interface PlaygroundStageOptions {
  /** Finds wrong rules by name. */
  readonly resolve: Resolve;
  /** Returns the hexadecimal SHA-256 of a text's UTF-8 bytes. */
  readonly sha256: (text: string) => string;
}

interface Seen {
  readonly events: number;
  readonly acts: number;
  readonly view: View;
}

export class PlaygroundStage {
  #playground: Playground | null = null;
  #seen: Seen | null = null;

  constructor(private readonly options: PlaygroundStageOptions) {}

  /** Throws before the scenario has begun. */
  get playground(): Playground {
    if (this.#playground === null) throw new Error('the scenario has not begun');
    return this.#playground;
  }

  answer(ask: StageRequest): Answer {
    switch (ask.type) {
      case 'begin':
        this.#seen = null;
        this.#playground = new Playground(startOf(ask.world), this.options.resolve);
        return { type: 'begin' };
      case 'step':
        return { type: 'step' };
      case 'act':
        return { type: 'act', result: this.#act(ask.act, ask.timeoutMs) };
      case 'pass':
        this.playground.advance(ask.ms);
        return { type: 'pass' };
      case 'look':
        return { type: 'look', view: this.#look() };
      case 'call':
        return { type: 'call', call: callOf(this.playground.calls(), ask.call) };
      case 'log':
        return { type: 'log', log: logOf(this.playground, ask.node) };
      case 'version': {
        const keys = this.playground.keys(ask.node);
        const version = keys.find(({ key }) => key === ask.key)?.version ?? 0;
        return { type: 'version', version };
      }
      case 'files':
        return { type: 'files', files: this.#files() };
      case 'remarks': {
        const lines = this.playground.feed().filter(isRemark).slice(ask.from);
        return {
          type: 'remarks',
          remarks: lines.map(({ atMs, node, text }) => ({ atMs, node, text })),
        };
      }
    }
  }

  /** As on real processes, a transfer to the leader succeeds. */
  #act(act: StageAct, timeoutMs: number): StageResult {
    if (act.type === 'transfer' && leaderIn(this.#look())?.id === act.to) return { ok: true };
    const result = this.playground.act(actOf(act, timeoutMs));
    return result.ok ? result : { ok: false, reason: toEnglish(result.reason) };
  }

  /** Reuses the last view if there was no event, because then only the time has changed. */
  #look(): View {
    const { events, atMs } = this.playground;
    const acts = this.playground.script.acts.length;
    if (this.#seen?.events !== events || this.#seen.acts !== acts) {
      this.#seen = { events, acts, view: viewOf(this.playground) };
    }
    return { ...this.#seen.view, atMs };
  }

  #files(): readonly StateFile[] {
    const { playground } = this;
    const running = playground.status(0).members.filter(({ state }) => state === 'up');
    return running.map(({ node }) => {
      const paths = playground.files(node).map(({ path }) => path);
      const path =
        paths
          .filter((each) => STATE_FILE.test(each))
          .sort()
          .at(-1) ?? '';
      const sha256 = path === '' ? '' : this.options.sha256(playground.readFile(node, path));
      return { node, path, sha256 };
    });
  }
}

function startOf({
  names,
  electionMs,
  adaptive,
  seed,
  snapshotEntries,
  heartbeatMs,
  linkMs,
  diskMs,
  rulesOff,
}: WorldSpec): Start {
  return {
    seed,
    nodes: names.length,
    electionMs,
    ...(adaptive && { adaptive }),
    ...(snapshotEntries !== null && { snapshotEntries }),
    ...(heartbeatMs !== null && { heartbeatMs }),
    ...(linkMs !== null && { linkMs }),
    ...(diskMs !== null && { diskMs }),
    rulesOff,
  };
}

function actOf(act: StageAct, timeoutMs: number): Act {
  switch (act.type) {
    case 'set':
    case 'get':
    case 'delete':
      return { ...act, timeoutMs };
    default:
      return act;
  }
}

function viewOf(playground: Playground): View {
  const { atMs, members } = playground.status(0);
  return { atMs, nodes: members.map(nodeOf), broken: playground.broken().join('; ') };
}

function nodeOf({ node, name, state, status, seenMsAgo }: MemberStatus): NodeView {
  return {
    id: node,
    name,
    state: standingOf(state, status !== undefined && seenMsAgo === 0),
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

function standingOf(state: string, seen: boolean): NodeStanding {
  if (state === 'up') return seen ? 'up' : 'starting';
  return state === 'paused' ? 'paused' : 'down';
}

function callOf(calls: readonly CallStatus[], number: number): CallView {
  const call = calls.find((one) => one.call === number);
  if (call === undefined) throw new RangeError(`there is no call ${number}`);
  const { outcome, code, revision, servedBy, value, act } = call;
  if (outcome === 'pending') return { state: 'pending' };
  if (outcome !== 'ok') return { state: 'failed', code, outcome };
  return { state: 'answered', revision, servedBy, ...(act.type === 'get' && { value }) };
}

function logOf(playground: Playground, id: number): LogView {
  const status = playground.status(CELLS).members.find(({ node }) => node === id)?.status;
  return { firstIndex: status?.firstIndex ?? 1, terms: status?.log.map(({ term }) => term) ?? [] };
}

/** Excludes the results of calls, because the statements contain them. */
function isRemark({ kind, node }: FeedLine): boolean {
  return kind !== 'answer' && kind !== 'call' && (node !== 0 || kind !== 'act');
}

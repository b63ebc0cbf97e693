/**
 * Makes reports about a member of etcd, which sends none itself. It polls what the proxy's router knows about the
 * member, so that `ClusterWatch` can treat it like a node of Relevo.
 */
import { describeRole, feedEvent, phrase } from '#core/events/phrase.js';
import type { NodeView } from '#proto/generated/relevo/v1/admin.js';
import { NodeReport } from '#proto/generated/relevo/v1/observe.js';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { NodeStatus, type FeedLine } from '#proto/generated/relevo/v1/status.js';
import type { NodeReports } from './node-watch.js';

const POLL_INTERVAL_MS = 50;
// Decoding zero bytes gives a protobuf message with all default values.
const EMPTY_REPORT = NodeReport.decode(new Uint8Array(0));
const EMPTY_STATUS = NodeStatus.decode(new Uint8Array(0));

type FeedEvent = Omit<FeedLine, 'atMs' | 'node'>;
const UNREACHABLE_EVENT: FeedEvent = feedEvent('process', phrase('unreachable'));

export class RouterReports implements NodeReports {
  readonly id: number;
  report: NodeReport | null = null;
  silentMs = 0;
  isSilent = true;
  readonly #nodes: () => readonly NodeView[];
  readonly #onReport: (report: NodeReport) => void;
  readonly #timer = setInterval(() => this.#poll(), POLL_INTERVAL_MS);
  /** The text of the newest feed line. A line is added only when the text changes. */
  #lastText = '';

  constructor(
    id: number,
    nodes: () => readonly NodeView[],
    onReport: (report: NodeReport) => void,
  ) {
    this.id = id;
    this.#nodes = nodes;
    this.#onReport = onReport;
    this.#poll();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #poll(): void {
    const nodes = this.#nodes();
    const node = nodes.find(({ state }) => state?.nodeId === this.id);
    if (node?.state === undefined) return;
    this.silentMs = node.silentMs;
    this.isSilent = !node.connected || node.problem === 'silent';
    const current = this.isSilent ? null : toStatus(node.state);
    const description = current === null ? UNREACHABLE_EVENT : describeStatus(current, nodes);
    const atMs = performance.now();
    const feed =
      description.text === this.#lastText ? [] : [{ ...description, atMs, node: this.id }];
    this.#lastText = description.text;
    this.report = { ...EMPTY_REPORT, atMs, feed, status: current ?? this.report?.status };
    this.#onReport(this.report);
  }
}

function toStatus(state: NodeState): NodeStatus {
  const { nodeId: node, name, incarnation, term, leader, commitIndex, appliedIndex } = state;
  return {
    ...EMPTY_STATUS,
    node,
    name,
    incarnation,
    role: toRoleName(state),
    term,
    leader,
    commitIndex,
    appliedIndex,
  };
}

/** etcd does not say whether a member is a candidate. */
function toRoleName({ role }: NodeState): string {
  if (role === NodeRole.NODE_ROLE_LEADER) return 'leader';
  return role === NodeRole.NODE_ROLE_LEARNER ? 'learner' : 'follower';
}

function describeStatus({ role, term, leader }: NodeStatus, nodes: readonly NodeView[]): FeedEvent {
  const isLeaderKnown = nodes.some(({ state }) => state?.nodeId === leader);
  // `leader` is 0 if there is none. A leader that the proxy has not reached has no name, so the event omits it.
  const event =
    leader === 0 || isLeaderKnown
      ? describeRole(role, term, leader || null)
      : phrase('role', { Role: { code: role, parameters: [] }, term });
  return { ...feedEvent('role', event), role: { role, term, leader } };
}

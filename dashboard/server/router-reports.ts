/** Reports about a member of etcd, which sends none itself. They contain only what the router knows. */
import type { NodeView } from '../../proto/generated/relevo/v1/admin.js';
import { NodeReport } from '../../proto/generated/relevo/v1/observe.js';
import { NodeRole, type NodeState } from '../../proto/generated/relevo/v1/session.js';
import { NodeStatus, type FeedLine } from '../../proto/generated/relevo/v1/status.js';
import type { NodeReports } from './node-watch.js';
import { describeRole, feedEvent, phrase } from '../../core/events/phrase.js';

const LOOK_MS = 50;
const EMPTY_REPORT = NodeReport.decode(new Uint8Array(0));
const EMPTY_STATUS = NodeStatus.decode(new Uint8Array(0));

type Description = Omit<FeedLine, 'atMs' | 'node'>;
const NO_ANSWER: Description = feedEvent('process', phrase('unreachable'));

export class RouterReports implements NodeReports {
  readonly id: number;
  report: NodeReport | null = null;
  silentMs = 0;
  isSilent = true;
  readonly #nodes: () => readonly NodeView[];
  readonly #told: (report: NodeReport) => void;
  readonly #timer = setInterval(() => this.#look(), LOOK_MS);
  /** The text of the newest line for the feed. */
  #said = '';

  constructor(id: number, nodes: () => readonly NodeView[], told: (report: NodeReport) => void) {
    this.id = id;
    this.#nodes = nodes;
    this.#told = told;
    this.#look();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #look(): void {
    const nodes = this.#nodes();
    const node = nodes.find(({ state }) => state?.nodeId === this.id);
    if (node?.state === undefined) return;
    this.silentMs = node.silentMs;
    this.isSilent = !node.connected || node.problem === 'silent';
    const current = this.isSilent ? null : statusOf(node.state);
    const description = current === null ? NO_ANSWER : describeStatus(current, nodes);
    const atMs = performance.now();
    const feed = description.text === this.#said ? [] : [{ ...description, atMs, node: this.id }];
    this.#said = description.text;
    this.report = { ...EMPTY_REPORT, atMs, feed, status: current ?? this.report?.status };
    this.#told(this.report);
  }
}

function statusOf(state: NodeState): NodeStatus {
  const { nodeId: node, name, incarnation, term, leader, commitIndex, appliedIndex } = state;
  return {
    ...EMPTY_STATUS,
    node,
    name,
    incarnation,
    role: roleOf(state),
    term,
    leader,
    commitIndex,
    appliedIndex,
  };
}

/** etcd does not say whether a member is a candidate. */
function roleOf({ role }: NodeState): string {
  if (role === NodeRole.NODE_ROLE_LEADER) return 'leader';
  return role === NodeRole.NODE_ROLE_LEARNER ? 'learner' : 'follower';
}

function describeStatus(
  { role, term, leader }: NodeStatus,
  nodes: readonly NodeView[],
): Description {
  const isKnown = nodes.some(({ state }) => state?.nodeId === leader);
  // A leader that the proxy has not reached has no name, so the event leaves it out.
  const event =
    leader === 0 || isKnown
      ? describeRole(role, term, leader || null)
      : phrase('role', { Role: { code: role, parameters: [] }, term });
  return { ...feedEvent('role', event), role: { role, term, leader } };
}

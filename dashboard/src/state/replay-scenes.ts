/**
 * Turns the last failover into a few scenes. A scene is one step and the picture after it, so the two cannot disagree.
 *
 * The recorded frames cannot serve as these pictures. An election takes milliseconds, each node reports late, and the
 * clocks differ, so a frame may show an effect without its cause. Only the first and the last scene are frames. Each
 * other scene applies one reported step to the scene before it. Raft's terms give the order, and no clock does.
 */
import type {
  ClusterStatus,
  Failover,
  FeedLine,
  MemberStatus,
  NodeStatus,
} from '#proto/generated/relevo/v1/status.js';
import { NO_NODE } from '../sources/source.js';
import { currentReports, findLeader, hasMajority, isSimulated } from './consistent-view.js';
import { failedAtMs, HEALTH_LAG_MS } from './elections.js';
import { findLeadership, type Timeline } from './timeline.js';
import { isUnknown } from './unknown-status.js';

export type Step = Readonly<
  | { kind: 'led' | 'won'; node: number; term: number }
  | { kind: 'lost'; failover: Failover }
  | { kind: 'handover' | 'returned'; node: number }
  | { kind: 'held'; requests: number }
  | { kind: 'no-majority' }
  | { kind: 'asked' | 'undecided'; candidates: readonly number[]; term: number }
  | { kind: 'resumed'; node: number; requests: number }
>;

export interface Scene {
  readonly step: Step;
  readonly status: ClusterStatus;
  /** The answers to candidates that the picture shows. */
  readonly votes: readonly FeedLine[];
}

/** What was recorded about one failover. Times are in ms on the source's clock. */
interface Evidence {
  readonly failover: Failover;
  readonly failedMs: number;
  readonly electedMs: number;
  /** The last status in which the old leader worked, and the first one in which the new leader has settled. */
  readonly before: ClusterStatus;
  readonly after: ClusterStatus;
  /** The statuses after `before`, up to and including `after`. */
  readonly during: readonly ClusterStatus[];
  readonly lines: readonly FeedLine[];
}

/** The times of a status are rounded to ms, so two times of one event can differ by this much. */
const ROUNDING_MS = 2;

/** The scenes of the last failover that `status` reports. Empty unless the timeline has its beginning and its end. */
export function findScenes(timeline: Timeline, status: ClusterStatus): readonly Scene[] {
  const evidence = findEvidence(timeline, status);
  return evidence === null ? [] : new SceneBuilder(evidence).tell();
}

function findEvidence(timeline: Timeline, status: ClusterStatus): Evidence | null {
  const failover = status.proxies[0]?.lastFailover;
  if (failover === undefined) return null;
  const [failedMs, electedMs] = [failedAtMs(failover, status.atMs), status.atMs - failover.agoMs];
  const all = timeline.frames.flatMap(({ status }) => (isUnknown(status) ? [] : status));
  const first = all.findLastIndex((each) => each.atMs <= failedMs && servingLeader(each));
  const last = all.findIndex(
    (each) => each.atMs >= electedMs + HEALTH_LAG_MS && servingLeader(each)?.term === failover.term,
  );
  const [before, after] = [all[first], all[last]];
  if (before === undefined || after === undefined) return null;
  if (servingLeader(before)?.leader !== failover.from) return null;
  return {
    failover,
    failedMs,
    electedMs,
    before: timeline.consistent(before),
    after: timeline.consistent(after),
    during: all.slice(first + 1, last + 1),
    lines: timeline.lines,
  };
}

/** The leader and its term, if the nodes and the proxy agree on it, and writes work. */
function servingLeader(status: ClusterStatus) {
  const leadership = findLeadership({ status });
  const isAgreed = leadership.leader !== NO_NODE && leadership.leader === status.proxies[0]?.leader;
  return isAgreed && status.health?.serves !== false ? leadership : undefined;
}

const findMember = ({ members }: ClusterStatus, node: number): MemberStatus | undefined =>
  members.find((each) => each.node === node);

/** Collects the scenes. Each step changes the picture, and then adds it as a scene. */
class SceneBuilder {
  readonly #evidence: Evidence;
  readonly #scenes: Scene[] = [];
  #picture: ClusterStatus;
  #queued = 0;

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
    this.#picture = evidence.before;
  }

  tell(): readonly Scene[] {
    const { failover, before, failedMs } = this.#evidence;
    const oldTerm = findLeadership({ status: before }).term;
    this.#add({ kind: 'led', node: failover.from, term: oldTerm }, before);
    if (failover.cause === 'handover')
      this.#add({ kind: 'handover', node: failover.from }, { ...before, atMs: failedMs });
    else this.#loseLeader();
    for (let term = oldTerm + 1; term <= failover.term; term += 1) this.#elect(term);
    this.#resume();
    return this.#scenes;
  }

  #loseLeader(): void {
    const { failover, failedMs, during } = this.#evidence;
    const { from, cause, detectionMs } = failover;
    // A leader that has reported its own problem still runs.
    if (cause === 'silence' || cause === 'connection-closed') {
      const states = during.map((status) => findMember(status, from)?.state);
      this.#setState(from, states.find((each) => each === 'down' || each === 'paused') ?? 'silent');
    }
    this.#setRole(from, { role: 'follower' });
    for (const { node } of this.#picture.members) this.#setRole(node, { leader: NO_NODE });
    this.#takeCutsAt(failedMs + detectionMs);
    this.#draw({ kind: 'lost', failover }, failedMs);
    this.#hold();
    this.#loseMajority();
  }

  /** Tells the queue once, if it held requests until the election. */
  #hold(): void {
    const { after, electedMs } = this.#evidence;
    const hold = after.proxies[0]?.lastHold;
    if (hold === undefined || this.#queued > 0) return;
    const endedMs = after.atMs - hold.agoMs;
    if (endedMs < electedMs - ROUNDING_MS) return;
    this.#queued = hold.requests;
    this.#draw({ kind: 'held', requests: hold.requests }, this.#picture.atMs);
  }

  #loseMajority(): void {
    const { during, electedMs } = this.#evidence;
    const outage = during.findLast((status) => status.atMs < electedMs && !hasMajority(status));
    if (outage === undefined) return;
    // A node that starts again is silent at first. It stays down until it takes part.
    for (const { node, state } of outage.members)
      if (findMember(this.#picture, node)?.state === 'up') this.#setState(node, state);
    this.#takeCutsAt(outage.atMs);
    this.#draw({ kind: 'no-majority' }, outage.atMs);
  }

  #elect(term: number): void {
    const { failover, electedMs, lines, after } = this.#evidence;
    const became = (wanted: string) =>
      lines.filter(({ role }) => role?.term === term && role.role === wanted);
    const winner = term === failover.term ? failover.to : became('leader')[0]?.node;
    const requests = became('candidate');
    const candidates = [...new Set([...requests.map(({ node }) => node), winner ?? []].flat())];
    if (candidates.length === 0) return;
    const votes = lines.filter(({ vote }) => vote?.term === term && !vote.preVote);
    // The feed may have dropped a vote, but the node still reports it.
    const ballots = new Map([
      ...currentReports(after).flatMap((each) =>
        each.term === term && each.votedFor !== NO_NODE
          ? [[each.node, each.votedFor] as const]
          : [],
      ),
      ...votes.flatMap(({ node, vote }) =>
        vote?.granted ? [[node, vote.candidate] as const] : [],
      ),
    ]);
    const askedMs = Math.min(electedMs, ...requests.map(({ atMs }) => atMs));

    this.#takeCutsAt(electedMs);
    for (const node of new Set([...candidates, ...ballots.keys()])) this.#bringBack(node, askedMs);
    this.#nominate(candidates, term);
    if (winner !== undefined) {
      this.#draw({ kind: 'asked', candidates, term }, askedMs);
      // In a handover, only the new term tells the proxy that the leader is gone.
      this.#hold();
    }
    for (const [node, votedFor] of ballots) this.#setRole(node, { term, votedFor });
    if (winner === undefined) this.#draw({ kind: 'undecided', candidates, term }, askedMs, votes);
    else {
      this.#setRole(winner, { role: 'leader', leader: winner, election: undefined });
      const wonMs = term === failover.term ? electedMs : askedMs;
      const answers = votes.filter(({ vote }) => vote?.candidate === winner);
      this.#draw({ kind: 'won', node: winner, term }, wonMs, answers);
    }
  }

  /** A node that takes part in an election runs. */
  #bringBack(node: number, atMs: number): void {
    if ((findMember(this.#picture, node)?.state ?? 'up') === 'up') return;
    this.#setState(node, 'up');
    this.#setRole(node, { role: 'follower', leader: NO_NODE, election: undefined });
    this.#draw({ kind: 'returned', node }, atMs);
  }

  /** A new term ends all roles of the term before it. */
  #nominate(candidates: readonly number[], term: number): void {
    for (const { node, status } of this.#picture.members) {
      const role = status?.role === 'learner' ? 'learner' : 'follower';
      this.#setRole(node, { role, leader: NO_NODE, election: undefined });
    }
    for (const node of candidates) {
      const election = { preVote: false, granted: [node] };
      this.#setRole(node, { role: 'candidate', term, votedFor: node, election });
    }
  }

  #resume(): void {
    const { after, failover } = this.#evidence;
    // The last report of a frozen leader stays for a while, and still says that it leads.
    const members = after.members.map((member) =>
      member.status?.role === 'leader' && member.node !== failover.to
        ? (findMember(this.#scenes.at(-1)?.status ?? after, member.node) ?? member)
        : member,
    );
    this.#add(
      { kind: 'resumed', node: failover.to, requests: this.#queued },
      { ...after, members },
    );
  }

  #setState(node: number, state: string): void {
    this.#change(node, (member) => ({ ...member, state }));
  }

  /** A node that was unknown before the failover gets the rest of its status from its first report. */
  #setRole(node: number, change: Partial<NodeStatus>): void {
    this.#change(node, (member) => {
      const status =
        member.status ??
        this.#evidence.during.flatMap(currentReports).find((each) => each.node === node);
      return { ...member, status: status && { ...status, ...change, timers: [], peers: [] } };
    });
  }

  #change(node: number, change: (member: MemberStatus) => MemberStatus): void {
    const members = this.#picture.members.map((each) => (each.node === node ? change(each) : each));
    this.#picture = { ...this.#picture, members };
  }

  #takeCutsAt(atMs: number): void {
    const { during, after } = this.#evidence;
    const { links } = during.find((status) => status.atMs >= atMs) ?? after;
    this.#picture = { ...this.#picture, links };
  }

  /** Adds the picture as a scene. Its time never goes back, whatever the clocks of the nodes say. */
  #draw(step: Step, atMs: number, votes: readonly FeedLine[] = []): void {
    this.#picture = { ...this.#picture, atMs: Math.max(this.#picture.atMs, atMs) };
    this.#add(step, duringElection(this.#picture, this.#queued), votes);
  }

  /** A scene stands still, so it has no messages in flight. */
  #add(step: Step, status: ClusterStatus, votes: readonly FeedLine[] = []): void {
    const proxies = status.proxies.map((proxy) =>
      // The picture tells nothing of an earlier failover.
      step.kind === 'resumed' ? proxy : { ...proxy, lastFailover: undefined, lastHold: undefined },
    );
    this.#picture = { ...this.#picture, atMs: status.atMs };
    this.#scenes.push({ step, status: { ...status, proxies, flights: [] }, votes });
  }
}

/** Makes the links, the health and the proxy agree with the nodes. The proxy sends nothing until the last scene. */
function duringElection(picture: ClusterStatus, queued: number): ClusterStatus {
  const stateOf = (node: number) => findMember(picture, node)?.state;
  const hasLeader = findLeader(picture) !== undefined;
  const healthOf = (node: number): string => {
    if (stateOf(node) === 'up') return hasLeader ? 'healthy' : 'no-leader';
    return stateOf(node) === 'down' ? 'disconnected' : 'silent';
  };
  return {
    ...picture,
    // Only the simulator knows the state of a node that does not answer.
    members: picture.members.map((member) =>
      member.state === 'up' || isSimulated(picture) ? member : { ...member, status: undefined },
    ),
    links: picture.links.map((link) => ({
      ...link,
      open: stateOf(link.from) === 'up' && stateOf(link.to) === 'up',
      sent: [],
    })),
    health: picture.health && { ...picture.health, serves: hasLeader },
    proxies: picture.proxies.map((proxy) => ({
      ...proxy,
      leader: NO_NODE,
      queued,
      routes: proxy.routes.map((route) => ({
        ...route,
        health: healthOf(route.node),
        getsReads: false,
        // The counts begin again with each leader.
        ...(hasLeader && { reads: 0, writes: 0 }),
      })),
    })),
  };
}

/** The status of the playground, in the same form as that of a running cluster. */
import type {
  ClusterStatus,
  CountersStatus,
  FlightStatus,
  LinkStatus,
  MemberStatus,
  ProxyStatus,
} from '../../proto/generated/relevo/v1/status.js';
import { Outcome } from '../../core/session/frames.js';
import type { Flight } from '../cluster/network.js';
import type { SimulatedNode } from '../cluster/node/node.js';
import type { WireMessage } from '../cluster/process.js';
import { failoverStatus } from '../cluster/state-machines.js';
import type { Faults } from './faults.js';
import type { PlayWorld } from './play-world.js';

export function clusterStatus(world: PlayWorld, faults: Faults, cells: number): ClusterStatus {
  return {
    atMs: world.now,
    members: world.members.map((node) => memberStatus(world, node, cells)),
    links: linkStatuses(world),
    flights: world.network.flights().map((flight) => flightStatus(world, flight)),
    proxies: [proxyStatus(world)],
    broken: world.broken[0],
    examined: world.invariants.looks,
    faults: [...faults.descriptions()],
    conditions: { ...world.conditions },
  };
}

function memberStatus(
  { lastStatuses, now }: PlayWorld,
  node: SimulatedNode,
  cells: number,
): MemberStatus {
  const { id, name, state, replica } = node;
  const shown = state === 'frozen' ? 'paused' : state;
  if (replica !== null) {
    const status = replica.status(node.clock, cells);
    const counters = countersOf(replica);
    const problem = replica.state().problemText;
    return { node: id, name, state: shown, status, seenMsAgo: 0, counters, problem };
  }
  const last = lastStatuses.get(id);
  const unseen = { node: id, name, state: shown, problem: '' };
  if (last === undefined) return { ...unseen, status: undefined, seenMsAgo: 0 };
  const log = last.status.log.slice(-cells);
  const status = { ...last.status, log: cells === 0 ? [] : log };
  return { ...unseen, status, seenMsAgo: Math.max(0, now - last.at) };
}

/** Omits the times of the simulated disk, because the plan determines them. */
function countersOf({ counters }: NonNullable<SimulatedNode['replica']>): CountersStatus {
  const { elections, readsServed, staleReadsServed, commits, commitMs } = counters;
  const reads = readsServed + staleReadsServed;
  return { syncs: 0, syncMs: 0, elections, reads, commits, commitMs };
}

function linkStatuses({ members, network }: PlayWorld): LinkStatus[] {
  return members.flatMap((from) =>
    members.flatMap((to): LinkStatus[] => {
      if (from === to) return [];
      const cut = network.isCut(from.number, to.number);
      return [{ from: from.id, to: to.id, cut, open: from.peers.isLinkedTo(to.number), sent: [] }];
    }),
  );
}

function flightStatus(world: PlayWorld, flight: Flight<WireMessage>): FlightStatus {
  const [from, to] = [world.name(flight.from), world.name(flight.to)];
  const { number, sentAt, dueAt, message, isLost } = flight;
  return {
    flight: number,
    from: from.node,
    to: to.node,
    fromName: from.name,
    toName: to.name,
    ...describeMessage(message),
    sentMs: sentAt,
    dueMs: dueAt,
    lost: isLost,
  };
}

function describeMessage(message: WireMessage): { readonly kind: string; readonly text: string } {
  switch (message.type) {
    case 'peer':
      return describePeer(message.message);
    case 'requests':
      return { kind: 'requests', text: `${String(message.requests.length)} requests` };
    case 'replies': {
      const failed = message.replies.filter(({ outcome }) => outcome !== Outcome.ok);
      const text = failed.map(({ code }) => code).join(', ');
      return { kind: 'replies', text: text === '' ? 'ok' : text };
    }
    case 'state':
      return { kind: 'state', text: `applied ${String(message.state.appliedIndex)}` };
    case 'peer-greeting':
    case 'greeting':
    case 'welcome':
    case 'call':
    case 'call-data':
    case 'call-read':
    case 'call-end':
      return { kind: message.type, text: '' };
  }
}

function describePeer(message: (WireMessage & { readonly type: 'peer' })['message']): {
  readonly kind: string;
  readonly text: string;
} {
  if (message instanceof Uint8Array) return { kind: 'bytes', text: '' };
  if (message.type !== 'raft') return { kind: message.type, text: '' };
  const { message: inner } = message;
  const term = `term ${String(inner.term)}`;
  switch (inner.type) {
    case 'append-request': {
      const [first] = inner.entries;
      const last = inner.entries.at(-1);
      const committed = `committed ${String(inner.commitIndex)}`;
      if (first === undefined || last === undefined)
        return { kind: inner.type, text: `${term}, no entries, ${committed}` };
      const indexes =
        first === last
          ? `entry ${String(first.index)}`
          : `entries ${String(first.index)} to ${String(last.index)}`;
      return { kind: inner.type, text: `${term}, ${indexes}, ${committed}` };
    }
    case 'vote-reply':
    case 'pre-vote-reply':
      return { kind: inner.type, text: `${term}, ${inner.granted ? 'yes' : 'no'}` };
    default:
      return { kind: inner.type, text: term };
  }
}

function proxyStatus({ proxy }: PlayWorld): ProxyStatus {
  const view = proxy.router?.view();
  const nodes = view?.nodes ?? [];
  const sum = (of: 'reads' | 'writes'): number => nodes.reduce((all, node) => all + node[of], 0);
  return {
    name: proxy.name,
    up: proxy.isUp,
    leader: view?.leader ?? 0,
    queued: view?.queued ?? 0,
    reads: sum('reads'),
    writes: sum('writes'),
    ...(view?.lastFailover && { lastFailover: failoverStatus(view.lastFailover, proxy.clock) }),
  };
}

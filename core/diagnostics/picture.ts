/**
 * Builds the picture of the cluster for a viewer of the dashboard without a token, and for a recording: the status and
 * the events, but no key or value. It copies only what the lists below allow, so a new field or parameter stays hidden
 * until somebody adds it here. Free text is never allowed, because the message of an error can quote a log entry.
 */
import { toEnglish, type Phrase } from '../events/phrase.js';
import type {
  ClusterStatus,
  FeedLine,
  LogCell,
  NodeStatus,
  ProxyStatus,
} from '#proto/generated/relevo/v1/status.js';

/** What a viewer gets of each status and each event. */
export interface Disclosure {
  readonly status: (status: ClusterStatus) => ClusterStatus;
  readonly line: (line: FeedLine) => FeedLine;
}

export const EVERYTHING: Disclosure = { status: (status) => status, line: (line) => line };

export const PICTURE: Disclosure = {
  status: (status) => ({
    ...pick(status, ['atMs', 'clockMs', 'examined', 'overEtcd']),
    members: status.members.map((member) => ({
      ...pick(member, ['node', 'name', 'state', 'seenMsAgo', 'address', 'dataBytes', 'quotaBytes']),
      status: member.status && copyNode(member.status),
      counters:
        member.counters &&
        pick(member.counters, ['syncs', 'syncMs', 'elections', 'reads', 'commits', 'commitMs']),
      problem: hide(member.problem),
    })),
    links: status.links.map((link) => ({
      ...pick(link, ['from', 'to', 'cut', 'open']),
      sent: link.sent.map((sent) => pick(sent, ['to', 'kind', 'count'])),
    })),
    flights: [],
    proxies: status.proxies.map(copyProxy),
    broken: status.broken && copyPhrase(status.broken),
    faults: status.faults.map(copyPhrase),
    health:
      status.health &&
      pick(status.health, [
        'serves',
        'voters',
        'votersCounted',
        'failuresTolerated',
        'statesDiffer',
        'isReadOnly',
      ]),
    certificateWarning:
      status.certificateWarning &&
      pick(status.certificateWarning, ['holders', 'expiresAt', 'maker', 'lifetimeDays']),
  }),

  line(line) {
    const phrase = line.phrase && copyPhrase(line.phrase);
    return {
      ...pick(line, ['atMs', 'node', 'kind']),
      phrase,
      text: phrase === undefined ? hide(line.text) : toEnglish(phrase),
      vote: line.vote && pick(line.vote, ['candidate', 'term', 'preVote', 'granted']),
      role: line.role && pick(line.role, ['role', 'term', 'leader']),
    };
  },
};

/** The parameters of core/events/english.ts that hold only numbers, nodes, or words of our own code. */
const PARAMETERS: ReadonlySet<string> = new Set([
  ...['node', 'nodes', 'leader', 'candidate', 'voters', 'learners', 'peers', 'from', 'to'],
  ...['term', 'ownTerm', 'leaderTerm', 'revision', 'committed'],
  ...['index', 'first', 'last', 'lastIndex', 'nextIndex', 'refusedIndex', 'applied'],
  ...['count', 'counts', 'total', 'attempts', 'bytes', 'ms', 'waitedMs', 'seconds'],
  ...['operation', 'type', 'code', 'topic'],
]);

/** Says that there is a text, which the viewer may not read. An empty text means "none", so it stays empty. */
const hide = (text: string): string => (text === '' ? '' : '(hidden, because it may quote a key)');

function copyPhrase({ code, parameters }: Phrase): Phrase {
  return {
    code,
    parameters: parameters.map(({ name, value, phrase }) => {
      if (phrase !== undefined) return { name, value: '', phrase: copyPhrase(phrase) };
      if (PARAMETERS.has(name)) return { name, value };
      // The sentences are complete without their key.
      return { name, value: name === 'key' ? '' : hide(value) };
    }),
  };
}

function copyNode(node: NodeStatus): NodeStatus {
  const { election, snapshot, store, timeout } = node;
  return {
    ...pick(node, ['node', 'name', 'incarnation', 'voters', 'learners']),
    ...pick(node, ['role', 'term', 'votedFor', 'leader', 'transferTo']),
    ...pick(node, ['firstIndex', 'lastIndex', 'lastTerm']),
    ...pick(node, ['durableIndex', 'commitIndex', 'appliedIndex']),
    election: election && pick(election, ['preVote', 'granted']),
    snapshot: snapshot && pick(snapshot, ['index', 'term', 'bytes']),
    timers: node.timers.map((timer) => pick(timer, ['name', 'leftMs', 'spanMs'])),
    log: node.log.map(copyEntry),
    peers: node.peers.map((peer) =>
      pick(peer, ['node', 'matchIndex', 'nextIndex', 'state', 'silentMs']),
    ),
    store: store && pick(store, ['revision', 'compactedRevision', 'keys']),
    failure: hide(node.failure),
    timeout: timeout && {
      ...pick(timeout, ['ms', 'fixedMsMin', 'heartbeatMs']),
      ...pick(timeout, ['roundTripUs', 'longestDelayMs', 'wrongSuspicions']),
    },
  };
}

function copyEntry(entry: LogCell): LogCell {
  const text = entry.operation ?? entry.kind;
  return { ...pick(entry, ['index', 'term', 'kind', 'operation']), text };
}

function copyProxy(proxy: ProxyStatus): ProxyStatus {
  const { routes, lastHold, lastFailover } = proxy;
  return {
    ...pick(proxy, ['name', 'up', 'leader', 'queued', 'reads', 'writes', 'failed']),
    routes: routes.map((route) => pick(route, ['node', 'health', 'getsReads', 'reads', 'writes'])),
    lastHold: lastHold && pick(lastHold, ['requests', 'durationMs', 'agoMs']),
    lastFailover: lastFailover && {
      ...pick(lastFailover, ['from', 'to', 'term', 'cause', 'agoMs']),
      ...pick(lastFailover, ['detectionMs', 'electionMs', 'resumptionMs']),
    },
  };
}

type Plain = string | number | boolean | undefined;

/** A nested message cannot be picked whole: it needs a list of its own. */
type PlainField<Message> = {
  [Name in keyof Message]-?: Message[Name] extends Plain | readonly Plain[] ? Name : never;
}[keyof Message];

function pick<Message, Name extends PlainField<Message>>(
  message: Message,
  names: readonly Name[],
): Pick<Message, Name> {
  return Object.fromEntries(names.map((name) => [name, message[name]])) as Pick<Message, Name>;
}

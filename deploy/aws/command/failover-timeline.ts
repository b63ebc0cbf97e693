/** Tells a change of the leader in about ten lines, from the events of the nodes and the proxies. */
import { named, toEnglish, type Code, type Names, type Phrase } from '#core/events/phrase.js';
import { describeQueueWait } from '#core/events/queue-wait.js';
import { COMMAND } from './terminal.js';

/** An event of a node or a proxy, with the name of its host. */
export interface HostEvent {
  readonly host: string;
  readonly phrase: Phrase;
}

/** What a proxy can notice about the old leader. */
const SYMPTOMS: Code[] = ['node-stopping', 'node-silent', 'node-lost'];

/**
 * Returns the lines of the timeline, or null if no other node has won an election. `events` begin with the end of the
 * old leader. Only those of the same host must be in order: an election is too fast to compare the clocks of two hosts.
 * The timeline keeps that order, and orders the hosts by the messages between them.
 */
export function tellFailover(
  oldLeader: string,
  events: readonly HostEvent[],
  names: Names,
): string[] | null {
  const nodeOf = (event: HostEvent) => names.get(Number(valueOf(event, 'node')));
  const writes = events
    .filter(is('request-held', 'request-retried'))
    .filter((event) => valueOf(event, 'operation') === 'put' && nodeOf(event) !== oldLeader);
  const write = writes.find(isOfProbe) ?? writes[0];
  const wins = events.filter(is('election-won')).filter(({ host }) => host !== oldLeader);
  const won = wins.find(({ host }) => write && host === nodeOf(write)) ?? wins[0];
  if (won === undefined) return null;
  const { alarm, election, isHandover } = followElection(events, won, nodeOf);
  const { before, after } = followProxy(events, won, write, (event) => nodeOf(event) === oldLeader);
  return [
    isHandover
      ? `${oldLeader} handed over to ${won.host}, so no node had to notice a failure:`
      : `${oldLeader} ended without a handover. The other nodes noticed that, and elected ${won.host}:`,
    ...[...alarm, ...before, ...election, ...after].map(
      ({ host, phrase }) => `  ${host.padEnd(6)} ${named(toEnglish(phrase), names)}`,
    ),
    ...(write ? explainWrite(write, won.host) : ['The events show no write that had to wait.']),
  ];
}

/** For a wait that has ended before another node leads. EC2 has already accepted the termination. */
export function tellNoFailover(oldLeader: string): string {
  return (
    'There was no failover yet, so the client has not tested one.\n' +
    `EC2 ends ${oldLeader} anyway. See \`${COMMAND} status\`. Before you try again, run: ${COMMAND} replace`
  );
}

/** Returns only the steps that led to `won`. Each of them answers the one before it. */
function followElection(
  events: readonly HostEvent[],
  won: HostEvent,
  nodeOf: (event: HostEvent) => string | undefined,
) {
  const ofWinner = upTo(events, won);
  const campaign = ofWinner.filter(is('election-started')).slice(-1);
  const isHandover = campaign.some((event) =>
    parameter(event, 'Reason')?.phrase?.code.startsWith('transfer-from'),
  );
  const forWinner = events.filter((event) => nodeOf(event) === won.host);
  const votes = firstOfEachHost(forWinner.filter(is('vote-granted')).filter(hasTermOf(won)));
  if (isHandover) return { alarm: [], election: [...campaign, ...votes, won], isHandover };
  const alarm = ofWinner.filter(is('pre-vote-started')).slice(0, 1);
  const preVotes = votes.flatMap((vote) =>
    upTo(forWinner, vote).filter(is('pre-vote-granted')).slice(-1),
  );
  return { alarm, election: [...preVotes, ...campaign, ...votes, won], isHandover };
}

/** Returns the steps of the proxy that had `write`: those before it knew the new leader, and the others. */
function followProxy(
  events: readonly HostEvent[],
  won: HostEvent,
  write: HostEvent | undefined,
  isAboutOldLeader: (event: HostEvent) => boolean,
) {
  const candidates = write ? upTo(events, write) : events;
  const known = candidates.filter(is('leader-known')).find(hasTermOf(won));
  if (known === undefined) return { before: [], after: write ? [write] : [] };
  const own = candidates.filter(({ host }) => host === known.host);
  const steps = new Set([
    // An election can be faster than the proxy's own timeout. A later symptom has caused nothing.
    upTo(own, known)
      .filter(isAboutOldLeader)
      .findLast(is(...SYMPTOMS)),
    upTo(own, known).findLast(is('leader-unreachable')),
    own.filter(isAboutOldLeader).findLast(is('taken-back')),
    own.findLast(is('holding')),
    known,
    own.findLast(is('released')),
    write,
  ]);
  const told = own.filter((event) => steps.has(event));
  return { before: told.slice(0, told.indexOf(known)), after: told.slice(told.indexOf(known)) };
}

function explainWrite(write: HostEvent, newLeader: string): string[] {
  const kind = is('request-retried')(write) ? 'retried' : 'held';
  const waitedMs = Number(valueOf(write, 'waitedMs'));
  return [
    `The last line is ${isOfProbe(write) ? "the probe's" : 'a'} write during the failover:`,
    `${describeQueueWait({ kind, waitedMs }, newLeader)}.`,
    `The client saw no error, only an OK after ${valueOf(write, 'ms')} ms.`,
  ];
}

/** If the cluster has users, the events have no keys, and so do not tell whose write it was. */
const isOfProbe = (write: HostEvent) => String(valueOf(write, 'key')).startsWith('probe/');

const parameter = ({ phrase }: HostEvent, name: string) =>
  phrase.parameters.find((each) => each.name === name);

const valueOf = (event: HostEvent, name: string) => parameter(event, name)?.value;

const hasTermOf = (other: HostEvent) => (event: HostEvent) =>
  valueOf(event, 'term') === valueOf(other, 'term');

function is(...codes: Code[]): (event: HostEvent) => boolean {
  return ({ phrase }) => codes.some((code) => code === phrase.code);
}

/** Returns `last`, and the events of its host before it. */
function upTo(events: readonly HostEvent[], last: HostEvent): HostEvent[] {
  return events.slice(0, events.indexOf(last) + 1).filter(({ host }) => host === last.host);
}

/** With two proxies, each event of a node appears twice. */
function firstOfEachHost(events: readonly HostEvent[]): HostEvent[] {
  return events.filter((event) => event === events.find(({ host }) => host === event.host));
}

/** Tells a change of the leader in about ten lines, from the events of the nodes and the proxies. */
import { named, toEnglish, type Code, type Names, type Phrase } from '#core/events/phrase.js';

/** An event of a node or a proxy, with the name of its host. */
export interface HostEvent {
  readonly host: string;
  readonly phrase: Phrase;
}

/**
 * Returns a heading and the lines of the story, or null if no node has won an election. `events` begin with the end of the
 * old leader. Only those of the same host must be in order: an election is too fast to compare the clocks of two hosts.
 */
export function tellFailover(
  oldLeader: string,
  events: readonly HostEvent[],
  names: Names,
): string[] | null {
  const won = events.find(({ phrase }) => phrase.code === 'election-won');
  if (won === undefined) return null;
  const isOfTerm = (event: HostEvent) =>
    parameter(event, 'term')?.value === parameter(won, 'term')?.value;
  const isAbout = (name: string) => (event: HostEvent) =>
    names.get(Number(parameter(event, 'node')?.value)) === name;
  const ofTerm = events.filter(isOfTerm);
  const aboutOldLeader = events.filter(isAbout(oldLeader));
  const aboutWinner = events.filter(isAbout(won.host));
  const campaigns = firstOfEachHost(ofTerm, 'election-started');
  const election = [
    ...firstOfEachHost(events, 'pre-vote-started'),
    ...firstOfEachHost(aboutWinner, 'pre-vote-granted'),
    ...campaigns,
    ...firstOfEachHost(ofTerm, 'vote-granted'),
    won,
  ];
  const routing = [
    ...firstOfEachHost(aboutOldLeader, 'node-stopping', 'node-silent', 'node-lost'),
    ...firstOfEachHost(aboutOldLeader, 'taken-back'),
    ...firstOfEachHost(events, 'holding'),
    ...firstOfEachHost(ofTerm, 'leader-known'),
    ...firstOfEachHost(events, 'released'),
    ...firstOfEachHost(aboutWinner, 'request-held', 'request-retried'),
  ];
  const isHandover = campaigns.some((event) =>
    parameter(event, 'Reason')?.phrase?.code.startsWith('transfer-from'),
  );
  const format = ({ host, phrase }: HostEvent) =>
    `  ${host.padEnd(6)} ${named(toEnglish(phrase), names)}`;
  return [
    isHandover
      ? `${oldLeader} handed over to ${won.host}, so no node had to notice a failure:`
      : `${oldLeader} ended without a handover. The other nodes noticed that, and elected ${won.host}:`,
    ...election.map(format),
    'What happened to the requests:',
    ...events.filter((event) => routing.includes(event)).map(format),
  ];
}

const parameter = ({ phrase }: HostEvent, name: string) =>
  phrase.parameters.find((each) => each.name === name);

/** Returns the first event of each host that has one of these codes. A slow election repeats its steps many times. */
function firstOfEachHost(events: readonly HostEvent[], ...codes: Code[]): HostEvent[] {
  const matching = events.filter(({ phrase }) => codes.some((code) => code === phrase.code));
  return matching.filter((event) => event === matching.find(({ host }) => host === event.host));
}

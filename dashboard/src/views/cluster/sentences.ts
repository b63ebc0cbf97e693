/**
 * Tells in a few sentences what has just happened to a cluster. It reads only one status, so it says the same for a
 * running cluster, the playground and a recording, at any moment of their history.
 * Each sentence follows from something that was reported or counted. None is guessed from a duration.
 */
import type { ClusterStatus, Failover, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { NO_NODE, type ActionAnswer, type CallStatus } from '../../sources/source.js';
import { counted, language, t, type Text } from '../../texts/translations.js';
import { formatMs } from '../formats.js';
import { findLeader, hasFailed, hasMajority, isSimulated } from '../../state/consistent-view.js';
import { findCurrentHold, HEALTH_LAG_MS } from '../../state/elections.js';
import type { Step } from '../../state/replay-scenes.js';

const CAUSES: Readonly<Record<string, Text>> = {
  silence: 'The leader {name} stopped answering.',
  'connection-closed': 'The leader {name} was lost: its connections closed.',
  'no-quorum': 'The leader {name} lost contact with the majority.',
  'disk-stalled': 'The disk of the leader {name} stopped answering.',
  'disk-full': 'The disk of the leader {name} was full.',
  handover: 'The leader {name} handed over.',
};

export type Severity = '' | 'good' | 'warning' | 'bad';

export interface Sentence {
  readonly text: string;
  readonly tone: Severity;
}

const say = (tone: Severity, text: string): Sentence => ({ tone, text });

const listNames = (names: readonly string[]): string =>
  new Intl.ListFormat(language.value).format(names);

const votersOf = ({ members }: ClusterStatus): readonly MemberStatus[] =>
  members.filter(({ status }) => status?.role !== 'learner');

function sizesOf(status: ClusterStatus): { majority: number; all: number } {
  const all = votersOf(status).length;
  return { majority: Math.floor(all / 2) + 1, all };
}

const deniesWrites = (status: ClusterStatus): boolean =>
  status.health?.serves === false && !hasJustElected(status);

function hasJustElected(status: ClusterStatus): boolean {
  const failover = status.proxies[0]?.lastFailover;
  if (failover === undefined || failover.agoMs > HEALTH_LAG_MS) return false;
  return failover.term === findLeader(status)?.status?.term;
}

/** The health that `relevo cluster` reports, while a leader serves. Otherwise it counts the nodes that run. */
export function summariseHealth(status: ClusterStatus): {
  severity: Severity;
  summary: string;
  detail: string;
} {
  const { health, members } = status;
  if (health === undefined && !isSimulated(status))
    return { severity: 'bad', summary: t('state unknown'), detail: t('nothing was measured') };
  const up = members.filter(({ state }) => state === 'up').length;
  // A silent node may well run.
  const isAnySilent = members.some(({ state }) => state === 'silent');
  const running = t(isAnySilent ? '{up} of {all} answering' : '{up} of {all} running', {
    up,
    all: members.length,
  });
  if (deniesWrites(status))
    return { severity: 'bad', summary: running, detail: t('no writes possible') };
  // In a replay, the members can be newer than the health.
  if (health === undefined || !health.serves || health.votersCounted > up) {
    const degradedSeverity = 2 * up > members.length ? 'warning' : 'bad';
    const detail = t('a majority is {count}', { count: sizesOf(status).majority });
    return {
      severity: up === members.length ? 'good' : degradedSeverity,
      summary: running,
      detail,
    };
  }
  const { voters, votersCounted, failuresTolerated: count } = health;
  const summary = t('{up} of {all} healthy', { up: votersCounted, all: voters });
  const severity = members.some(({ problem }) => problem !== '') ? 'warning' : 'good';
  if (count === 0) return { severity, summary, detail: t('no majority if one more fails') };
  const detail = count === 1 ? t('one node may fail') : t('{count} nodes may fail', { count });
  return { severity, summary, detail };
}

const tellCause = ({ cause, from }: Failover, nameOf: (node: number) => string): string =>
  t(CAUSES[cause] ?? 'The leader {name} had a problem.', { name: nameOf(from) });

/** What the frames of the last failover show. */
interface Seen {
  readonly lackedMajority?: boolean;
  readonly wasLeaderAway?: boolean;
}

/** The last failover, and then the present. */
export function narrate(
  status: ClusterStatus,
  nameOf: (node: number) => string,
  seen: Seen = {},
): Sentence[] {
  const leader = findLeader(status)?.status;
  const obstacle = tellObstacle(status);
  if (obstacle !== null || leader === undefined) {
    const election = t(
      'A node needs {majority} of {all} votes to become the leader.',
      sizesOf(status),
    );
    return [obstacle ?? say('warning', election), ...tellQueue(status)];
  }

  // The proxy and the nodes report an election at different moments. The narration follows the leader that is shown.
  const failover = status.proxies[0]?.lastFailover;
  // A page that was opened long after the removal of the old leader has only its number.
  const isNews =
    failover !== undefined &&
    failover.term >= leader.term &&
    !nameOf(failover.from).startsWith('#');
  return [
    ...(isNews
      ? [say('bad', tellCause(failover, nameOf))]
      : tellRoutes(status, leader.node, nameOf)),
    ...(failover?.term === leader.term ? tellElection(status, failover, nameOf, seen) : []),
    say(
      '',
      t('t{term} means term {term}. Each election begins a new term.', { term: leader.term }),
    ),
    say(
      '',
      t('A write is safe when {majority} of {all} nodes have it in their logs.', sizesOf(status)),
    ),
  ];
}

/** Why no write can succeed, or null if at most an election is missing. */
function tellObstacle(status: ClusterStatus): Sentence | null {
  const voters = votersOf(status);
  const up = voters.filter(({ state }) => state === 'up');
  const sizes = sizesOf(status);
  const stuck = up.filter(hasFailed);
  const mayRun = voters.filter(({ state }) => state !== 'down' && state !== 'paused').length;
  const names = listNames(stuck.map(({ name }) => name));
  const values = { ...sizes, names, up: up.length, missing: sizes.majority - up.length };
  const tell = (text: Text): Sentence => say('bad', t(text, values));

  if (mayRun < sizes.majority)
    return tell(
      'A leader needs {majority} of {all} nodes. Bring {missing} back to end the outage.',
    );
  if (up.length < sizes.majority)
    return tell(
      'A leader needs {majority} of {all} nodes, but the proxy hears only {up}. Check the others, and their links.',
    );
  if (up.length - stuck.length < sizes.majority)
    return tell(
      'A write needs {majority} of {all} nodes, but {names} cannot write. Check the disks.',
    );
  if (findLeader(status) !== undefined)
    return deniesWrites(status)
      ? tell('There is a leader, but the proxy finds that writes do not work.')
      : null;
  return hasMajority(status)
    ? null
    : tell('No node can reach {majority} of {all} nodes. Restore a link to end the outage.');
}

function tellQueue({ proxies: [proxy] }: ClusterStatus): Sentence[] {
  if (proxy?.up !== true) return [];
  return [
    say('', t('The proxy holds requests for a while: {count} waiting.', { count: proxy.queued })),
  ];
}

function tellRoutes(
  status: ClusterStatus,
  leader: number,
  nameOf: (node: number) => string,
): Sentence[] {
  const { leader: writer = NO_NODE, routes = [] } = status.proxies[0] ?? {};
  if (writer === NO_NODE) return tellQueue(status);
  if (writer !== leader)
    return [
      say(
        'warning',
        t('The proxy sends writes to {name}, not to the leader.', { name: nameOf(writer) }),
      ),
    ];
  const followersRead = routes.some(({ node, getsReads }) => getsReads && node !== leader);
  const text = followersRead
    ? 'The proxy sends writes to the leader, and reads to the followers.'
    : 'The proxy sends writes and reads to the leader.';
  return [say('', t(text))];
}

function tellElection(
  { members, proxies: [proxy] }: ClusterStatus,
  { from, to, term, cause, detectionMs, electionMs }: Failover,
  nameOf: (node: number) => string,
  { lackedMajority = false, wasLeaderAway = false }: Seen,
): Sentence[] {
  const told = lackedMajority ? [tellStep({ kind: 'no-majority' }, nameOf)] : [];
  const values = { time: formatMs(detectionMs + electionMs), name: nameOf(to), term };
  told.push(say('good', t('{time} later, a majority had elected {name} for term {term}.', values)));

  const hold = proxy && findCurrentHold(proxy);
  if (hold !== undefined) {
    const requests = counted(hold.requests, 'requests');
    told.push(
      say('warning', t('Meanwhile, the proxy held {requests} for the new leader.', { requests })),
    );
  }
  const old = members.find((each) => each.node === from && each.state === 'up' && !hasFailed(each));
  // A leader also loses its role while it runs, for example if its disk stalls.
  const hasLeft = wasLeaderAway || cause === 'connection-closed';
  const text = hasLeft ? '{name} is back, as a follower.' : '{name} is now a follower.';
  if (cause !== 'handover' && from !== to && old?.status?.leader === to)
    told.push(say(old.problem === '' ? 'good' : 'warning', t(text, { name: old.name })));
  return told;
}

/** The sentence for one scene of a replay. */
export function tellStep(step: Step, nameOf: (node: number) => string): Sentence {
  const name = 'node' in step ? nameOf(step.node) : '';
  const term = 'term' in step ? step.term : 0;
  const names = listNames('candidates' in step ? step.candidates.map(nameOf) : []);
  const requests = counted('requests' in step ? step.requests : 0, 'requests');
  switch (step.kind) {
    case 'led':
      return say('', t('{name} was the leader of term {term}.', { name, term }));
    case 'lost':
      return say('bad', tellCause(step.failover, nameOf));
    case 'handover':
      return say('', t('{name} asked a follower to take over.', { name }));
    case 'held':
      return say('warning', t('The proxy held {requests} in its queue.', { requests }));
    case 'no-majority':
      return say('bad', t('For a while, too few nodes were left to elect a leader.'));
    case 'returned':
      return say('', t('{name} came back.', { name }));
    case 'asked':
      return say('', t('{names} asked for votes, to lead in term {term}.', { names, term }));
    case 'undecided':
      return say(
        'warning',
        t('{names} asked for votes in term {term}, but nobody won.', { names, term }),
      );
    case 'won':
      return say('good', t('A majority voted for {name}, and it became the leader.', { name }));
    case 'resumed':
      return step.requests > 0
        ? say(
            'good',
            t('The requests that still waited went on. Writes now go to {name}.', { name }),
          )
        : say('good', t('Writes now go to {name}.', { name }));
  }
}

/** The answer to a request of the user. */
export function tellAnswer(action: CallStatus['action'], answer: ActionAnswer): Sentence {
  const { ok, reason = 'not done', value, succeeded, servedBy: node = '' } = answer;
  if (!ok) return { tone: 'bad', text: reason };
  const { type, key } = action;
  const by = t(type === 'get' ? '{node} answered.' : 'The leader {node} answered.', { node });
  const tell = (tone: Severity, result: string) => say(tone, `${result} ${by}`);
  if ((value === null && type === 'get') || (succeeded === false && type === 'delete'))
    return tell('', t('There is no key {key}.', { key }));
  if (succeeded === false)
    return tell('warning', t('Not saved: {key} has another value.', { key }));
  if (action.type === 'get') return tell('good', `${key} = ${value ?? ''}.`);
  if (action.type === 'delete') return tell('good', t('Deleted {key}.', { key }));
  return tell('good', t('Saved {key} = {value}.', { key, value: action.value }));
}

/**
 * Tells in a few sentences what has just happened to a cluster. It reads only one status, so it says the same for a
 * running cluster, the playground and a recording, at any moment of their history.
 */
import type { ClusterStatus, Failover } from '#proto/generated/relevo/v1/status.js';
import type { ActionAnswer, CallStatus } from '../../sources/source.js';
import { counted, language, t, type Text } from '../../texts/translations.js';
import { formatMs } from '../formats.js';
import { findLeader, hasMajority, isSimulated } from '../../state/consistent-view.js';
import { findCurrentHold, HEALTH_LAG_MS } from '../../state/elections.js';
import type { Step } from '../../state/replay-scenes.js';

const CAUSES: Readonly<Record<string, Text>> = {
  silence: 'The leader {name} stopped answering.',
  'connection-closed': 'The leader {name} was lost: its connections closed.',
  'no-quorum': 'The leader {name} lost contact with the majority.',
  handover: 'The leader {name} handed over.',
};

export type Severity = '' | 'good' | 'warning' | 'bad';

export interface Sentence {
  readonly text: string;
  readonly tone: Severity;
}

/** An election that takes longer than this is told as an outage. */
const OUTAGE_MS = 3_000;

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
    return { severity: 'bad', summary: t('state unknown'), detail: '' };
  const up = members.filter(({ state }) => state === 'up').length;
  const running = t('{up} of {all} running', { up, all: members.length });
  if (health?.serves === false && !hasJustElected(status))
    return { severity: 'bad', summary: running, detail: t('no writes possible') };
  // In a replay, the members can be newer than the health.
  if (health === undefined || !health.serves || health.votersCounted > up) {
    const degradedSeverity = 2 * up > members.length ? 'warning' : 'bad';
    const detail = t('a majority is {count}', { count: Math.floor(members.length / 2) + 1 });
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

/** The last failover, and then the present. */
export function narrate(status: ClusterStatus, nameOf: (node: number) => string): Sentence[] {
  const { members, proxies } = status;
  const { lastFailover: failover, queued = 0 } = proxies[0] ?? {};
  const hold = proxies[0] && findCurrentHold(proxies[0]);
  const voters = members.filter((each) => each.status?.role !== 'learner');
  const sizes = { majority: Math.floor(voters.length / 2) + 1, all: voters.length };
  const up = voters.filter(({ state }) => state === 'up').length;
  const narration: Sentence[] = [];
  const say = (tone: Severity, text: string) => narration.push({ tone, text });
  const leader = findLeader(status)?.status;

  if (up < sizes.majority || leader === undefined) {
    const mayRun = voters.filter(({ state }) => state !== 'down' && state !== 'paused').length;
    const counts = { ...sizes, up, missing: sizes.majority - up };
    if (mayRun < sizes.majority)
      say(
        'bad',
        t(
          'A leader needs {majority} of {all} nodes. Bring {missing} back to end the outage.',
          counts,
        ),
      );
    else if (up < sizes.majority)
      say(
        'bad',
        t(
          'A leader needs {majority} of {all} nodes, but the proxy hears only {up}. Check the others, and their links.',
          counts,
        ),
      );
    else if (!hasMajority(status))
      say(
        'bad',
        t('No node can reach {majority} of {all} nodes. Restore a link to end the outage.', sizes),
      );
    else say('warning', t('A node needs {majority} of {all} votes to become the leader.', sizes));
    say('', t('The proxy holds requests for a while: {count} waiting.', { count: queued }));
    return narration;
  }
  // The proxy and the nodes report an election at different moments. The narration follows the leader that is shown.
  if (failover === undefined || failover.term < leader.term) {
    say('', t('The proxy sends writes to the leader, and reads to the followers.'));
  } else if (failover.term > leader.term) {
    say('bad', tellCause(failover, nameOf));
  } else {
    const { from, to, term, cause, detectionMs, electionMs } = failover;
    say('bad', tellCause(failover, nameOf));
    const time = formatMs(detectionMs + electionMs);
    say(
      'good',
      t('{time} later, a majority had elected {name} for term {term}.', {
        time,
        name: nameOf(to),
        term,
      }),
    );
    if (electionMs > OUTAGE_MS) {
      say('bad', t('Until then, there was no majority. Requests that could not wait failed.'));
    } else if (hold !== undefined) {
      const requests = counted(hold.requests, 'requests');
      say('warning', t('Meanwhile, the proxy held {requests} for the new leader.', { requests }));
    }
    const old = members.find(({ node, state }) => node === from && state === 'up');
    if (cause !== 'handover' && from !== leader.node && old?.status?.leader === leader.node)
      say('good', t('{name} is back, as a follower.', { name: old.name }));
  }
  say('', t('t{term} means term {term}. Each election begins a new term.', { term: leader.term }));
  say('', t('A write is safe when {majority} of {all} nodes have it in their logs.', sizes));
  return narration;
}

/** The sentence for one scene of a replay. */
export function tellStep(step: Step, nameOf: (node: number) => string): Sentence {
  const say = (tone: Severity, text: string) => ({ tone, text });
  const name = 'node' in step ? nameOf(step.node) : '';
  const term = 'term' in step ? step.term : 0;
  const names = new Intl.ListFormat(language.value).format(
    'candidates' in step ? step.candidates.map(nameOf) : [],
  );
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
      if (step.failover.electionMs > OUTAGE_MS)
        return say(
          'warning',
          t('Requests that could not wait so long had failed. Writes now go to {name}.', { name }),
        );
      return step.requests > 0
        ? say('good', t('The held requests went on. Writes now go to {name}.', { name }))
        : say('good', t('Writes now go to {name}.', { name }));
  }
}

/** The answer to a request of the user. */
export function tellAnswer(action: CallStatus['action'], answer: ActionAnswer): Sentence {
  const { ok, reason = 'not done', value, succeeded, servedBy: node = '' } = answer;
  if (!ok) return { tone: 'bad', text: reason };
  const { type, key } = action;
  const by = t(type === 'get' ? '{node} answered.' : 'The leader {node} answered.', { node });
  const say = (tone: Severity, result: string) => ({ tone, text: `${result} ${by}` });
  if ((value === null && type === 'get') || (succeeded === false && type === 'delete'))
    return say('', t('There is no key {key}.', { key }));
  if (succeeded === false) return say('warning', t('Not saved: {key} has another value.', { key }));
  if (action.type === 'get') return say('good', `${key} = ${value ?? ''}.`);
  if (action.type === 'delete') return say('good', t('Deleted {key}.', { key }));
  return say('good', t('Saved {key} = {value}.', { key, value: action.value }));
}

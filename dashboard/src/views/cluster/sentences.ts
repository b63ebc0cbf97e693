/**
 * Tells in a few sentences what has just happened to a cluster. It reads only one status, so it says the same for a
 * running cluster, the playground and a recording, at any moment of their history.
 */
import type { ClusterStatus, Failover } from '../../../../proto/generated/relevo/v1/status.js';
import { counted, t, type Text } from '../../texts/translations.js';
import { formatMs } from '../formats.js';
import { findLeader } from '../../state/consistent-view.js';

const CAUSES: Readonly<Record<string, Text>> = {
  silence: 'The leader {name} stopped answering.',
  'connection-closed': 'The leader {name} was lost: its connections closed.',
  handover: 'The leader {name} handed over.',
};

interface Sentence {
  readonly text: string;
  readonly tone: '' | 'good' | 'warning' | 'bad';
}

/** The times at which the last failover began and ended, in ms on the source's clock. */
export function failoverSpan(failover: Failover, atMs: number): readonly [number, number] {
  const { agoMs, detectionMs, electionMs, resumptionMs = 0 } = failover;
  return [atMs - agoMs - electionMs - detectionMs, atMs - agoMs + resumptionMs];
}

/** The last failover, and then the present. */
export function tellStory(status: ClusterStatus, nameOf: (node: number) => string): Sentence[] {
  const { members, proxies, atMs } = status;
  const { lastFailover: failover, lastHold: hold, queued = 0 } = proxies[0] ?? {};
  const voters = members.filter((each) => each.status?.role !== 'learner');
  const sizes = { majority: Math.floor(voters.length / 2) + 1, all: voters.length };
  const up = voters.filter(({ state }) => state === 'up').length;
  const story: Sentence[] = [];
  const say = (tone: Sentence['tone'], text: string) => story.push({ tone, text });

  if (up < sizes.majority || findLeader(status) === undefined) {
    if (up < sizes.majority) say('bad', t('A leader needs {majority} of {all} nodes.', sizes));
    else say('warning', t('The first node with {majority} of {all} votes will lead.', sizes));
    say('', t('The proxy holds requests for a while: {count} waiting.', { count: queued }));
    return story;
  }
  if (failover === undefined) {
    say('', t('The proxy sends writes to the leader, and reads to the followers.'));
  } else {
    const { from, to, term, cause, detectionMs, electionMs } = failover;
    say('bad', t(CAUSES[cause] ?? 'The leader {name} had a problem.', { name: nameOf(from) }));
    const time = formatMs(detectionMs + electionMs);
    say(
      'good',
      t('{time} later, a majority had elected {name} for term {term}.', {
        time,
        name: nameOf(to),
        term,
      }),
    );
    // An older hold belongs to an earlier election.
    if (hold !== undefined && atMs - hold.agoMs >= failoverSpan(failover, atMs)[0]) {
      const requests = counted(hold.requests, 'requests');
      say('warning', t('Meanwhile, the proxy held {requests} for the new leader.', { requests }));
    }
  }
  say('', t('A write is safe when {majority} of {all} nodes have it in their logs.', sizes));
  return story;
}

import { LeaderTimeout } from '#proto/generated/relevo/v1/status.js';
import { explainFailover, explainTimeouts, type NodeTimeout } from './failover-text.js';

function node(name: string, timeout: Partial<LeaderTimeout>): NodeTimeout {
  const empty = LeaderTimeout.decode(new Uint8Array(0));
  return { name, isLeader: name === 'ada', timeout: { ...empty, ...timeout } };
}

const summaries = (...nodes: NodeTimeout[]): string[] =>
  explainTimeouts(nodes).map(({ summary }) => summary);

test('explains the timeout of the most patient follower, and the most wrong suspicions of any node', () => {
  const reasons = { heartbeatMs: 25, roundTripUs: 420, longestDelayMs: 38 };
  const nodes = [
    node('ada', { ms: 900, wrongSuspicions: 1 }),
    node('bob', { ms: 105, wrongSuspicions: 2 }),
    node('cy', { ms: 135, ...reasons }),
  ];
  expect(explainTimeouts(nodes)).toEqual([
    {
      summary: 'timeout: 135 ms at cy, adapts to the network; 2 wrong suspicions',
      details: 'a heartbeat every 25 ms, round trip 0.4 ms, longest recent delay 38 ms',
    },
  ]);
});

test('mentions wrong suspicions only if there were some', () => {
  expect(summaries(node('bob', { ms: 105 }))).toEqual([
    'timeout: 105 ms at bob, adapts to the network',
  ]);
});

test('names the nodes of a fixed timeout only if others have another one', () => {
  const range = { ms: 2_000, fixedMsMin: 1_000 };
  expect(summaries(node('ada', range), node('bob', range))).toEqual([
    'timeout: 1,000 to 2,000 ms, fixed by ELECTION_TIMEOUT',
  ]);
  expect(summaries(node('ada', { ms: 10_000, fixedMsMin: 10_000 }), node('bob', range))).toEqual([
    'timeout: 10,000 ms at ada, fixed by ELECTION_TIMEOUT',
    'timeout: 1,000 to 2,000 ms at bob, fixed by ELECTION_TIMEOUT',
  ]);
});

test('a failover takes the sum of its phases', () => {
  const failover = { from: 1, to: 2, term: 5, detectionMs: 140, electionMs: 12, agoMs: 200_000 };
  const nameOf = (id: number): string => (id === 1 ? 'ada' : 'bob');
  expect(explainFailover({ ...failover, cause: 'silence', resumptionMs: 19 }, nameOf)).toEqual({
    summary: 'last failover: 3 min ago, ada fell silent, bob won term 5',
    details: 'it took 171 ms: detection 140 ms, election 12 ms, resumption 19 ms',
  });
  expect(explainFailover({ ...failover, cause: 'no-quorum' }, nameOf)).toEqual({
    summary: 'last failover: 3 min ago, ada reported no-quorum, bob won term 5',
    details: 'it took 152 ms: detection 140 ms, election 12 ms, no write waited',
  });
});

import { NodeRole } from '#core/envelope/frames.js';
import { CLIENT, threeNodes, write, type Bench } from '../testing/bench.js';
import { failoverStatus } from './failover-meter.js';

/** Node 1 has led for a second, and has just reported. */
function running(): Bench {
  const bench = threeNodes();
  bench.passWithHeartbeats(1_000);
  return bench;
}

const suspect = (bench: Bench, node: number): void =>
  bench.state(node, { role: NodeRole.preCandidate, leader: 0, problem: 'no-leader' });
const win = (bench: Bench, node: number, term = 2): void =>
  bench.state(node, { role: NodeRole.leader, leader: node, term });
const last = (bench: Bench) => bench.router.view().lastFailover;

/** Node 2 suspects the leader, and wins 10 ms later. */
function elect(bench: Bench): void {
  suspect(bench, 2);
  bench.pass(10);
  win(bench, 2);
}

describe('the last failover', () => {
  test('has three phases if a write waited for a silent leader', () => {
    const bench = running();
    expect(last(bench)).toBeNull();
    bench.request(CLIENT, write(1));
    bench.passWithHeartbeats(140, [1]);
    elect(bench);
    bench.passWithHeartbeats(400, [1]);
    bench.answerAll(2);
    bench.request(CLIENT, write(2));
    bench.pass(50);
    bench.answerAll(2);
    const measured = last(bench);
    expect(measured && failoverStatus(measured, bench.now)).toEqual({
      from: 1,
      to: 2,
      term: 2,
      cause: 'silence',
      detectionMs: 140,
      electionMs: 10,
      resumptionMs: 400,
      agoMs: 450,
    });
    expect(bench.router.view().failovers).toBe(1);
  });

  test('begins with the last answered write', () => {
    const bench = running();
    bench.request(CLIENT, write(1));
    bench.pass(60);
    bench.answerAll(1);
    bench.passWithHeartbeats(140, [1]);
    elect(bench);
    expect(last(bench)).toMatchObject({ cause: 'silence', detectionMs: 140 });
  });

  test('begins with the end of the connection, and has no resumption if no write waited', () => {
    const bench = running();
    bench.pass(90);
    bench.handle({ type: 'node-lost', node: 1 });
    bench.pass(5);
    elect(bench);
    bench.request(CLIENT, write(1));
    bench.answerAll(2);
    expect(last(bench)).toMatchObject({ cause: 'connection-closed', detectionMs: 5 });
    expect(last(bench)).not.toHaveProperty('resumptionMs');
  });

  test('has no resumption if the waiting writes gave up', () => {
    const bench = running();
    bench.request(CLIENT, write(1, 1, { timeoutMs: 300 }));
    bench.passWithHeartbeats(140, [1]);
    elect(bench);
    bench.passWithHeartbeats(5_000, [1]);
    bench.request(CLIENT, write(2));
    bench.answerAll(2);
    expect(last(bench)).toMatchObject({ to: 2 });
    expect(last(bench)).not.toHaveProperty('resumptionMs');
  });

  test('counts a long silence, also if the connection ends during it', () => {
    const bench = running();
    for (const node of [2, 3]) bench.state(node, { leader: 1, problem: 'leader-silent' });
    bench.passWithHeartbeats(8_000, [1]);
    bench.handle({ type: 'node-lost', node: 1 });
    bench.passWithHeartbeats(2_000);
    elect(bench);
    expect(last(bench)).toMatchObject({ cause: 'silence', detectionMs: 10_000 });
  });

  test('counts the silence of a leader that returns during the election', () => {
    const bench = running();
    bench.passWithHeartbeats(140, [1]);
    suspect(bench, 3);
    bench.state(1, { role: NodeRole.leader, leader: 1 });
    elect(bench);
    expect(last(bench)).toMatchObject({ cause: 'silence', detectionMs: 140 });
  });

  test('is a handover without detection if there was no pre-vote', () => {
    const bench = running();
    bench.pass(70);
    bench.state(2, { role: NodeRole.candidate, term: 2, leader: 0 });
    bench.pass(2);
    bench.handle({ type: 'node-lost', node: 1 });
    bench.pass(2);
    win(bench, 2);
    expect(last(bench)).toMatchObject({ cause: 'handover', detectionMs: 0, electionMs: 4 });
  });

  test('names the problem of a leader that only the proxy still hears', () => {
    const bench = running();
    bench.request(CLIENT, write(1));
    bench.passWithHeartbeats(200);
    bench.state(1, { role: NodeRole.leader, leader: 1, problem: 'no-quorum' });
    bench.passWithHeartbeats(1_000);
    elect(bench);
    expect(last(bench)).toMatchObject({ cause: 'no-quorum', detectionMs: 1_200 });
  });

  test('includes neither a false alarm nor a node that was cut off before', () => {
    const bench = running();
    suspect(bench, 3);
    bench.passWithHeartbeats(1_000);
    bench.passWithHeartbeats(200, [1]);
    suspect(bench, 2);
    bench.state(2, { leader: 1 });
    bench.passWithHeartbeats(100);
    expect(bench.router.view()).toMatchObject({ failovers: 0, lastFailover: null });
    bench.passWithHeartbeats(140, [1]);
    elect(bench);
    expect(last(bench)).toMatchObject({ detectionMs: 140, electionMs: 10 });
  });

  test('names a leader that a follower reported under an unknown id', () => {
    const bench = running();
    bench.passWithHeartbeats(140, [1]);
    bench.state(3, { term: 2, leader: 999 });
    win(bench, 2);
    expect(last(bench)).toMatchObject({ from: 1, to: 2 });
    bench.passWithHeartbeats(5_000, [1]);
    win(bench, 3, 3);
    expect(last(bench)).toMatchObject({ from: 2, to: 3 });
  });

  test.each<[string, (bench: Bench) => void]>([
    ['was cut off from all nodes', (bench) => bench.pass(20_000)],
    ['was cut off from the leader', (bench) => bench.passWithHeartbeats(20_000, [1])],
    [
      'was paused, and reads old reports',
      (bench) => {
        bench.pass(20_000);
        bench.heartbeat();
      },
    ],
  ])('is unknown to a proxy that %s', (_name, outage) => {
    const bench = running();
    outage(bench);
    elect(bench);
    expect(bench.router.view()).toMatchObject({ leader: 2, failovers: 0, lastFailover: null });
  });
});

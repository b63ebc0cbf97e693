import { readFileSync } from 'node:fs';
import { leaderOf, withCluster } from '../temporary.js';
import { rejoin } from '../../../tools/cluster/rejoin.js';
import { describeEnd, endNode, type EndReport } from '../../../tools/cluster/failover.js';
import { IS_POSIX } from '../../jest/needs.js';

const NEVER = new AbortController().signal;

const REPORT: EndReport = {
  name: 'ada',
  pid: 4_121,
  stopSignal: 'SIGKILL',
  exitedMs: 3,
  wasLeader: true,
  hadLeader: true,
  majorityLeft: true,
  takeover: { leader: 'bob', term: 2, electedMs: 62, firstWriteMs: 64 },
  measurementProblem: null,
};

describe('the report', () => {
  test('is in order of time, for any order of the events', () => {
    expect(describeEnd(REPORT)).toBe(
      'ada killed (SIGKILL, pid 4121) · leader gone 3 ms · bob elected 62 ms, term 2 · ' +
        'first write acknowledged 64 ms',
    );
    expect(describeEnd({ ...REPORT, stopSignal: 'SIGTERM', exitedMs: 63.4 })).toMatch(
      /^ada stopped .* bob elected 62 ms, term 2 · leader gone 63 ms · first write/,
    );
  });

  test('of a pause shows the paused node, and how to continue it', () => {
    const paused: EndReport = { ...REPORT, stopSignal: 'SIGSTOP', exitedMs: null };
    expect(describeEnd(paused)).toMatch(/^ada paused \(SIGSTOP, pid 4121\) · bob elected/);
    expect(describeEnd({ ...paused, takeover: null, majorityLeft: false })).toContain('resume ada');
  });

  test('says why there is no takeover', () => {
    const none: EndReport = { ...REPORT, takeover: null };
    expect(describeEnd({ ...none, majorityLeft: false })).toContain('start ada');
    expect(describeEnd({ ...none, wasLeader: false })).toContain('it was not the leader');
    expect(describeEnd({ ...none, wasLeader: false, hadLeader: false })).toContain(
      'there is no leader yet',
    );
    expect(describeEnd({ ...none, measurementProblem: 'no leader in time' })).toContain(
      'no leader in time',
    );
  });
});

describe('a takeover', () => {
  test('R50 is measured by the reports of the new leader, after a kill and after a freeze', async () => {
    await withCluster({ electionTimeout: '1000-2000ms' }, async ({ cluster, connect }) => {
      const client = await connect();
      for (const how of ['SIGKILL', 'SIGSTOP'] as const) {
        if (how === 'SIGSTOP' && !IS_POSIX) continue;
        await cluster.waitUntilReady();
        const leader = await leaderOf(cluster);
        const begunMs = Date.now();
        const report = await endNode(cluster, leader, how, () => Promise.resolve(client));
        expect(report).toMatchObject({
          stopSignal: how,
          wasLeader: true,
          majorityLeft: true,
          measurementProblem: null,
        });
        const { takeover } = report;
        expect(takeover?.leader).not.toBe(leader);
        expect(takeover?.electedMs).toBeLessThanOrEqual(takeover?.firstWriteMs ?? 0);
        const log = cluster.node(takeover?.leader ?? '').process.settings.logFile;
        const won = new RegExp(
          `"time":"([^"]+)".*"event":"role".*"role":"leader","term":${takeover?.term ?? 0},`,
        ).exec(readFileSync(log, 'utf8'));
        const wonMs = Date.parse(won?.[1] ?? '') - begunMs;
        // The signal comes after the beginning, and both clocks are cut to milliseconds.
        expect(takeover?.electedMs).toBeLessThanOrEqual(wonMs + 2);
        const back = (): Promise<void> =>
          how === 'SIGKILL'
            ? cluster.start(leader)
            : Promise.resolve().then(() => {
                cluster.resume(leader);
              });
        const comeback = await rejoin(cluster, leader, back, NEVER);
        expect(comeback).toMatchObject({
          type: 'rejoined',
          role: 'follower',
          term: takeover?.term,
        });
      }
    });
  });

  test('is not reported if the caller has stopped waiting, but the end of the node is', async () => {
    await withCluster({ electionTimeout: '10s' }, async ({ cluster, connect }) => {
      const client = await connect();
      const leader = await leaderOf(cluster);
      // The others wait for ten seconds before they elect: the signal comes first.
      const interrupt = new AbortController();
      cluster.node(leader).process.onExit(() => {
        interrupt.abort();
      });
      const connected = (): Promise<typeof client> => Promise.resolve(client);
      const report = await endNode(cluster, leader, 'SIGKILL', connected, interrupt.signal);
      expect(report).toMatchObject({ name: leader, wasLeader: true, takeover: null });
      expect(report.measurementProblem).toContain('the measurement was stopped');
    });
  });
});

import { describeEnd, type EndReport } from './failover.js';

const TAKEOVER = {
  kind: 'takeover',
  leader: 'bob',
  term: 2,
  electedMs: 62,
  firstWriteMs: 64,
} as const;
const REPORT: EndReport = {
  name: 'ada',
  pid: 4_121,
  stopSignal: 'SIGKILL',
  exitedMs: 3,
  wasLeader: true,
  outcome: { ...TAKEOVER, queueWait: null },
};

describe('the report', () => {
  test('is in order of time, for any order of the events', () => {
    expect(describeEnd(REPORT)).toBe(
      'ada killed (SIGKILL, pid 4121) · leader gone 3 ms · bob elected 62 ms, term 2 · ' +
        'test write acknowledged 64 ms',
    );
    expect(describeEnd({ ...REPORT, stopSignal: 'SIGTERM', exitedMs: 63.4 })).toMatch(
      /^ada stopped .* bob elected 62 ms, term 2 · leader gone 63 ms · test write/,
    );
  });

  test.each([
    [{ kind: 'held', waitedMs: 55 }, "waited 55 ms in the proxy's queue, and then went to bob"],
    [{ kind: 'retried', waitedMs: 55 }, 'waited 55 ms in the proxy, which then retried it at bob'],
    [{ kind: 'no-wait' }, "did not have to wait in the proxy's queue"],
    [{ kind: 'sent-again' }, 'waited in the proxy until QUEUE_TIMEOUT, and was sent again'],
  ] as const)('has a second line for the wait %j', (queueWait, text) => {
    const outcome = { ...TAKEOVER, queueWait };
    expect(describeEnd({ ...REPORT, outcome })).toBe(`${describeEnd(REPORT)}\nthat write ${text}`);
  });

  test('of a pause shows the paused node', () => {
    const paused: EndReport = { ...REPORT, stopSignal: 'SIGSTOP', exitedMs: null };
    expect(describeEnd(paused)).toMatch(/^ada paused \(SIGSTOP, pid 4121\) · bob elected/);
  });

  test('says why there is no takeover', () => {
    const textOf = (outcome: EndReport['outcome']) => describeEnd({ ...REPORT, outcome });
    const obstacles = 'ada is stopped; to continue: start ada';
    expect(textOf({ kind: 'no-majority', obstacles })).toContain('start ada');
    expect(textOf({ kind: 'leader-stays' })).toContain('it was not the leader');
    expect(textOf({ kind: 'no-leader-yet' })).toContain('there is no leader yet');
    expect(textOf({ kind: 'not-measured', problem: 'no leader in time' })).toContain(
      'no leader in time',
    );
  });
});

import { describeEnd, type EndReport } from './failover.js';

const REPORT: EndReport = {
  name: 'ada',
  pid: 4_121,
  stopSignal: 'SIGKILL',
  exitedMs: 3,
  wasLeader: true,
  hadLeader: true,
  majorityLeft: true,
  obstacles: 'ada is stopped; to continue: start ada',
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

  test('of a pause shows the paused node', () => {
    const paused: EndReport = { ...REPORT, stopSignal: 'SIGSTOP', exitedMs: null };
    expect(describeEnd(paused)).toMatch(/^ada paused \(SIGSTOP, pid 4121\) · bob elected/);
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

import { Outage } from './outage.js';

const DOWN = { text: 'nothing listens', isMisconfigured: false };
const SILENT = { text: 'does not answer', isMisconfigured: false };
const DROPPED = { text: 'a firewall drops it', isMisconfigured: true };

/** The lines of an outage whose cause is found every second, as `second level`. */
function linesOf(causeAt: (second: number) => typeof DOWN, seconds: number): string[] {
  const outage = new Outage(0);
  return Array.from({ length: seconds }, (_, second) => {
    const level = outage.recordProbe(causeAt(second), second * 1_000);
    return level === null ? [] : [`${second} ${level}`];
  }).flat();
}

test('a node that is down is worth a warning only after a minute, and then every ten minutes', () => {
  expect(linesOf(() => DOWN, 1_300)).toEqual(['0 info', '60 warn', '660 warn', '1260 warn']);
});

test('a certain mistake is a warning at once', () => {
  expect(linesOf((second) => (second < 3 ? DOWN : DROPPED), 600)).toEqual(['0 info', '3 warn']);
});

test('causes that take turns are logged once each', () => {
  const byTurns = (second: number) => (second % 2 === 0 ? DOWN : SILENT);
  expect(linesOf(byTurns, 600)).toEqual(['0 info', '1 info', '60 warn']);
});

test('failures from before the port opened are no cause', () => {
  const outage = new Outage(0);
  const failure = (count: number) => ({
    message: 'no TLS',
    isRejection: false,
    isTimeout: false,
    count,
  });
  outage.recordProbe(DOWN, 0);
  expect([7, 7, 8].map((count) => outage.recordOpenPort(failure(count), 1))).toEqual([
    null,
    null,
    null,
  ]);
  expect([outage.cause, outage.hasWarned]).toEqual([null, false]);
  expect(outage.recordOpenPort(failure(9), 2)).toBe('warn');
  expect(outage.cause?.text).toBe('no TLS');
});

test('a rejection is the cause at once; the dialler has logged it, so it is only repeated', () => {
  const outage = new Outage(0);
  const rejection = { message: 'another cluster', isRejection: true, isTimeout: false, count: 1 };
  expect(outage.recordOpenPort(rejection, 0)).toBeNull();
  expect([outage.cause?.text, outage.hasWarned]).toEqual(['another cluster', true]);
  expect(outage.recordOpenPort(rejection, 600_000)).toBe('warn');
});

test('timeouts at an open port are not a misconfiguration', () => {
  const outage = new Outage(0);
  const timeout = { message: 'slow', isRejection: false, isTimeout: true };
  outage.recordOpenPort({ ...timeout, count: 1 }, 0);
  expect(outage.recordOpenPort({ ...timeout, count: 3 }, 9_000)).toBe('info');
  expect(outage.cause).toEqual({ text: 'slow', isMisconfigured: false });
});

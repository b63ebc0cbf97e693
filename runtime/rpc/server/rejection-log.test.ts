import { jest } from '@jest/globals';
import { RejectionLog, type RejectionReport } from './rejection-log.js';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('the first is told at once, a flood once a second, and nothing when it is quiet', () => {
  const told: RejectionReport[] = [];
  const refusals = new RejectionLog((report) => told.push(report));
  for (let at = 0; at < 1_000; at += 1) refusals.add(`10.0.0.${at}`, 'too many');
  expect(told).toEqual([{ address: '10.0.0.0', why: 'too many', count: 1 }]);
  jest.advanceTimersByTime(1_000);
  expect(told[1]).toEqual({ address: '10.0.0.999', why: 'too many', count: 999 });
  jest.advanceTimersByTime(60_000);
  expect(told).toHaveLength(2);
  refusals.add('10.0.0.1', 'again');
  expect(told[2]).toEqual({ address: '10.0.0.1', why: 'again', count: 1 });
});

test('a peer that is rejected for an hour makes few lines, and another reason is logged within a second', () => {
  const reports: RejectionReport[] = [];
  const refusals = new RejectionLog((report) => reports.push(report));
  for (let at = 0; at < 7_200; at += 1) {
    refusals.add('10.0.0.1', 'it spoke TLS');
    jest.advanceTimersByTime(500);
  }
  expect(reports.length).toBeLessThan(12);
  refusals.add('10.0.0.2', 'too many');
  jest.advanceTimersByTime(1_000);
  expect(reports.at(-1)?.why).toBe('too many');
  expect(reports.reduce((sum, { count }) => sum + count, 0)).toBe(7_201);
});

import type { ProbeEvent } from './events.js';
import { Pauses } from './pauses.js';

let pauses: Pauses;
beforeEach(() => {
  pauses = new Pauses();
});

function request(from: number, to: number): ProbeEvent[] {
  pauses.onRequest(from);
  return pauses.onSuccess(to);
}

test('only a long wait is a pause; the time between two requests is none', () => {
  expect([request(0, 5), request(3_000, 3_040)]).toEqual([[], []]);
  expect(pauses.longestMs(9_000)).toBe(40);
  expect(request(9_000, 9_600)).toEqual([{ event: 'pause', ms: 600 }]);
});

test('a pause lasts over failed requests, and counts before it has ended', () => {
  pauses.onRequest(100);
  pauses.onRequest(30_100);
  expect(pauses.longestMs(31_100)).toBe(31_000);
  expect(pauses.onSuccess(32_100)).toEqual([{ event: 'pause', ms: 32_000 }]);
});

test('a new leader makes the short pause of its election visible, once', () => {
  request(0, 200);
  request(5_000, 5_035);
  request(5_050, 5_052);
  pauses.onLeaderChange();
  expect([request(5_100, 5_102), request(5_150, 5_152)]).toEqual([
    [{ event: 'pause', ms: 35 }],
    [],
  ]);
});

test('a long pause is not reported again when the new leader appears after it', () => {
  request(0, 2);
  expect(request(10, 700)).toHaveLength(1);
  pauses.onLeaderChange();
  expect(request(750, 752)).toEqual([]);
});

test('a slow first write is no pause, because it also connects', () => {
  expect([request(0, 600), pauses.longestMs(600)]).toEqual([[], 0]);
});

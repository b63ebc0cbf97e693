import { Pings } from './pings.js';

test('stalls of the peer do not add up to an ever longer timeout', () => {
  const pings = new Pings();
  let now = 100_000;
  const timeoutsMs = Array.from({ length: 4 }, () => {
    const sentAt = now;
    pings.onPingSent(0, now);
    do now += 100;
    while (!pings.checkTimeout(now));
    pings.onReply(now);
    return now - sentAt;
  });
  expect(timeoutsMs).toEqual([400, 1_200, 1_200, 1_200]);
});

/** Returns the time from the last sign of progress to the timeout, or null if the ping has timed out before. */
function timeoutAfter(gapsMs: readonly number[]): number | null {
  const pings = new Pings();
  let now = 100_000;
  pings.onPingSent(0, now);
  for (const gapMs of gapsMs) {
    for (const end = now + gapMs; now < end;) if (pings.checkTimeout((now += 100))) return null;
    pings.onProgress(now);
  }
  const lastSignAt = now;
  do now += 100;
  while (!pings.checkTimeout(now));
  return now - lastSignAt;
}

test('a ping waits behind a transfer of any length, and times out as usual when the transfer stops', () => {
  expect(timeoutAfter(Array.from({ length: 600 }, () => 100))).toBe(400);
});

test('the timeout follows the gaps between the signs of progress', () => {
  expect(timeoutAfter([300, 700, 1_000])).toBe(3_000);
});

test('progress ends a timeout, and does not postpone the first ping', () => {
  const pings = new Pings();
  pings.restart(0);
  pings.onProgress(150);
  expect(pings.dueAt(true)).toBe(200);
  pings.onPingSent(0, 200);
  for (let now = 300; !pings.checkTimeout(now);) now += 100;
  pings.onProgress(700);
  expect([pings.isPending, pings.isOverdue]).toEqual([true, false]);
});

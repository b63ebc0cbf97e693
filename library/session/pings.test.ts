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

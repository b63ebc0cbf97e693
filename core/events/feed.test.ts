import { addToFeed } from './feed.js';

test('a full feed keeps an election among any number of requests, and always its newest lines', () => {
  const feed = [{ kind: 'role', at: 0 }];
  for (let at = 1; at < 100; at++) addToFeed(feed, { kind: 'request', at }, 4);
  expect(feed.map(({ at }) => at)).toEqual([0, 97, 98, 99]);
  for (let at = 100; at < 104; at++) addToFeed(feed, { kind: 'role', at }, 4);
  addToFeed(feed, { kind: 'request', at: 104 }, 4);
  expect(feed.map(({ at }) => at)).toEqual([101, 102, 103, 104]);
});

import { EtcdHistory } from './history.js';

test('only a lower linearizable revision starts a new epoch, and only once', () => {
  let replacements = 0;
  const history = new EtcdHistory(() => (replacements += 1));
  history.revisions.add(50);
  const before = history.seen;
  expect(history.isBehind(before, 49)).toBe(true);
  history.verify(before, 50);
  expect([replacements, history.contains(before)]).toEqual([0, true]);
  history.verify(before, 3);
  history.verify(before, 4);
  expect([replacements, history.contains(before)]).toEqual([1, false]);
});

test('a revision from a client needs a read only if the proxy has not seen it', () => {
  const history = new EtcdHistory(() => undefined);
  history.revisions.add(50);
  expect(history.contains({ seenRevision: 50, seenEpoch: 0 })).toBe(true);
  expect(history.contains({ seenRevision: 51, seenEpoch: 0 })).toBeNull();
});

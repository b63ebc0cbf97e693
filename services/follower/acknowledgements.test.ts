import { divideMemory } from '#core/memory/budget.js';
import { logIndex, term } from '#core/raft/index.js';
import { Acknowledgements } from './acknowledgements.js';

test('a follower acknowledges nothing while it applies too slowly, and then only what is still durable', () => {
  const store = { appliedIndex: 0 };
  const raft = {
    role: 'follower' as const,
    commitIndex: logIndex(50),
    durableIndex: logIndex(50),
    entryTerm: () => term(1),
  };
  const storage = {
    durableIndex: logIndex(70),
    logBytesBetween: (after: number, upTo: number) => upTo - after,
  };
  const config = { memory: { ...divideMemory(1e9, 'node'), log: 80 } };
  const acknowledgements = new Acknowledgements({ config, raft, storage, applier: { store } });
  raft.commitIndex = logIndex(60);
  expect(acknowledgements.delay()).toBe(false);
  raft.commitIndex = logIndex(61);
  expect([acknowledgements.delay(), acknowledgements.takeDelayed()]).toEqual([true, null]);
  // A new leader truncates the log.
  storage.durableIndex = logIndex(65);
  store.appliedIndex = 51;
  expect(acknowledgements.takeDelayed()).toEqual({ index: 65, term: 1 });
  expect(acknowledgements.takeDelayed()).toBeNull();
});

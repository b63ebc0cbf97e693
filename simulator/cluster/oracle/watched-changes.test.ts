/** Each wrong way to serve a watch must be found. */
import type { HistoryChange } from '#core/kv/types.js';
import { encodeCommand, type Change, type Watch, type WatchResult } from '#core/kv/index.js';
import { compaction } from '#core/kv/commands/command-text.js';
import { logIndex, term } from '#core/raft/index.js';
import { operationOf } from '../testing/operations.js';
import { ReferenceStore } from './reference-store.js';
import { WatchedChanges } from './watched-changes.js';

const ALL: Watch = {
  kind: 'watch',
  key: '\0',
  end: '\0',
  from: { revision: 2, sub: 0, key: '' },
  isResumed: false,
  puts: true,
  deletes: true,
  previous: true,
};

/** Revision 2 puts a, 3 puts two keys of b, and 4 deletes a. */
function committed(compacted = 0): ReferenceStore {
  const reference = new ReferenceStore();
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
  const texts = [
    operationOf({ kind: 'put', subject: 'a', pair: false, value: '1' }),
    operationOf({ kind: 'put', subject: 'b', pair: true, value: '2' }),
    operationOf({ kind: 'delete', subject: 'a' }),
  ].map((operation) => encodeCommand({ ...write, operation }));
  if (compacted > 0) texts.push(encodeCommand(compaction(compacted)));
  for (const [at, text] of texts.entries()) {
    const body = { kind: 'command', text } as const;
    reference.committed({ index: logIndex(at + 1), term: term(1), body });
  }
  return reference;
}

const message = (revision: number, changes: readonly Change[], isPartial = false): WatchResult => ({
  kind: 'watch',
  revision,
  changes,
  isPartial,
  oldest: 0,
});

function served(messages: readonly WatchResult[], wants = ALL): WatchedChanges {
  const watch = new WatchedChanges(committed(), wants, 'w');
  watch.began(message((wants.from?.revision ?? 5) - 1, []));
  for (const each of messages) watch.took(each);
  return watch;
}

const [a, b1, b2, gone] = committed().changes({ revision: 2, sub: 0, key: '' }, 4) as readonly [
  HistoryChange,
  HistoryChange,
  HistoryChange,
  HistoryChange,
];

test('a watch may split a revision if it says so, and is behind until it has sent all', () => {
  const some = served([message(3, [a, b1], true)]);
  expect(some.isBehind).toBe(true);
  some.took(message(4, [b2, gone]));
  expect(some.isBehind).toBe(false);
  expect(served([message(4, [a, b1, b2, gone])]).isBehind).toBe(false);
  expect(served([message(4, [a, b1, b2])], { ...ALL, deletes: false }).isBehind).toBe(false);
});

test.each<[string, WatchResult[]]>([
  ['a gap', [message(4, [a, b2, gone])]],
  ['a lost end', [message(4, [a, b1, b2])]],
  ['a repetition', [message(2, [a]), message(3, [a, b1, b2])]],
  ['a wrong order', [message(3, [b1, a, b2])]],
  ['a wrong value', [message(2, [{ ...a, pair: { ...a.pair, value: 'x' } }])]],
  ['a revision that is split without a word', [message(3, [a, b1])]],
  ['a change from the future', [message(2, [a, b1])]],
])('finds %s', (_, messages) => {
  expect(() => served(messages)).toThrow(/the watch of w got/);
});

test('a watch of the next changes begins after all that was committed before', () => {
  const next = { ...ALL, from: null };
  expect(served([], next).isBehind).toBe(false);
  const early = new WatchedChanges(committed(), next, 'w');
  expect(() => early.began(message(3, []))).toThrow('had to begin after 4, and begins after 3');
});

test('a watch ends only if its next change is compacted', () => {
  const ended = (from: number): void => {
    const wants = { ...ALL, from: { revision: from, sub: 0, key: '' } };
    const watch = new WatchedChanges(committed(3), wants, 'w');
    watch.began(message(from - 1, []));
    watch.compacted({ ...message(3, []), oldest: 3 });
  };
  expect(() => ended(2)).not.toThrow();
  expect(() => ended(3)).toThrow('ended at 3');
});

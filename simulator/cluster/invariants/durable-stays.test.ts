/** The check excuses a lost entry only if a conflicting snapshot has replaced the log. */
import { DurableStays } from './durable-stays.js';
import type { NodeView } from './view.js';

interface Disk {
  readonly snapshot?: { readonly index: number; readonly term: number };
  /** The terms of the entries that follow the snapshot. All of them are durable. */
  readonly terms: readonly number[];
}

/** Has only the parts of a node that the check reads. */
function nodeWith({ snapshot, terms }: Disk): NodeView {
  const firstIndex = (snapshot?.index ?? 0) + 1;
  const raft = {
    snapshot: snapshot ?? null,
    firstIndex,
    durableIndex: firstIndex + terms.length - 1,
    entryTerm: (index: number) => terms[index - firstIndex] ?? null,
  };
  return { id: 1, name: 'ana', lost: () => 0, replica: { raft } } as unknown as NodeView;
}

/** The node had four entries of term 1, and restarts with this disk. */
function restartWith(disk: Disk): void {
  const check = new DurableStays();
  check.started(nodeWith({ terms: [1, 1, 1, 1] }));
  check.started(nodeWith(disk));
}

test('an entry that is missing after a restart is found', () => {
  expect(() => restartWith({ terms: [1, 1, 1] })).toThrow(/had entry 4 of term 1 .* has none/);
});

test('a snapshot that conflicts with the log may replace all of it', () => {
  expect(() => restartWith({ snapshot: { index: 2, term: 2 }, terms: [] })).not.toThrow();
});

test('a snapshot that agrees with the log must leave the entries behind it', () => {
  const snapshot = { index: 2, term: 1 };

  expect(() => restartWith({ snapshot, terms: [1, 1] })).not.toThrow();
  expect(() => restartWith({ snapshot, terms: [] })).toThrow(/had entry 4 of term 1 .* has none/);
});

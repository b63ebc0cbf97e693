import { encodeCommand, Store } from '#core/kv/index.js';
import { logIndex, nodeId, term, type EntryBody, type SnapshotMeta } from '#core/raft/index.js';
import { ReplayShortcut } from './replay-shortcut.js';

const TERM = term(1);
const BEGIN_EPOCH = encodeCommand({ kind: 'begin-epoch', leader: 'ada', id: 7, clockUs: 0 });

/** A follower starts with two committed entries of its leader: the no-op, and this command. */
function startWith(text: string): ReplayShortcut {
  const bodies: EntryBody[] = [{ kind: 'no-op' }, { kind: 'command', text }];
  const entries = bodies.map((body, at) => ({ index: logIndex(at + 1), term: TERM, body }));
  return new ReplayShortcut(
    {
      role: 'follower',
      leader: nodeId(1),
      isInstallingSnapshot: false,
      commitIndex: logIndex(entries.length),
      snapshot: null,
      entryTerm: () => TERM,
      entriesBetween: (after, upTo) => entries.slice(after, upTo),
    },
    { store: new Store() },
  );
}

test("a snapshot replaces the replay only if the node can read its leader's epoch", () => {
  const snapshot: SnapshotMeta = {
    index: logIndex(9),
    term: TERM,
    membership: { voters: [nodeId(1)], learners: [] },
    size: 1,
  };
  expect(startWith(BEGIN_EPOCH).admitChunk(snapshot, 0)).toBe(true);
  expect(startWith(BEGIN_EPOCH.slice(0, -1)).admitChunk(snapshot, 0)).toBe(false);
});

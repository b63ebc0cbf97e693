import { logIndex, nodeId, term, type Role, type SnapshotMeta } from '#core/raft/index.js';
import { SnapshotSender } from './snapshot-sender.js';

const SNAPSHOT = { index: logIndex(9) } as SnapshotMeta;
const DATA = Uint8Array.of(1, 2);

/** A leader of term 3 reads a chunk. When the disk returns `data`, the node has this role and term. */
function sendChunk(role: Role, laterTerm: number, data: Uint8Array) {
  const sent: unknown[] = [];
  let token = 0;
  const sender = new SnapshotSender(
    { role, term: term(laterTerm) },
    { readSnapshot: (_index, _offset, _bytes, id) => (token = id) },
    { send: (to, message) => sent.push({ to, ...message }) > 0 },
  );
  sender.read({
    type: 'send-snapshot',
    to: nodeId(2),
    term: term(3),
    snapshot: SNAPSHOT,
    offset: 4,
    length: 2,
  });
  return {
    sent,
    event: sender.send({ type: 'snapshot-read', index: SNAPSHOT.index, token, offset: 4, data }),
  };
}

test('a chunk goes to the follower for which it was read', () => {
  const message = { type: 'snapshot-chunk', term: 3, offset: 4, data: DATA };
  expect(sendChunk('leader', 3, DATA)).toMatchObject({ sent: [{ to: 2, message }], event: null });
});

test('nothing is sent after the leadership of that term has ended', () => {
  expect(sendChunk('follower', 3, DATA).sent).toEqual([]);
  expect(sendChunk('leader', 4, DATA).sent).toEqual([]);
});

test('Raft learns that the file was removed', () => {
  const event = { type: 'snapshot-gone', to: 2, index: 9 };
  expect(sendChunk('leader', 3, new Uint8Array(0))).toEqual({ sent: [], event });
});

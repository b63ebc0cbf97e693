/** Snapshots of etcd. Their SHA-256 is no protection: an attacker can compute it, and an operator can skip it. */
import fc from 'fast-check';
import { DatabaseDamaged, PAGE_BYTES } from '#core/bbolt/index.js';
import { bytesOf, fileOf, stringOf, type Contents } from '#core/bbolt/testing/files.js';
import { encodeInteger } from '#core/kv/etcd-snapshot/schema.js';
import {
  databaseOf,
  deleteAt,
  exported,
  movedStore,
  putAt,
  revisionKey,
} from '#core/kv/etcd-snapshot/testing/databases.js';
import { EtcdImport } from '#core/kv/index.js';
import { storeFrom } from '#core/kv/testing/driver.js';
import { encode } from '#core/protobuf/index.js';
import { StoredLease, StoredRole, StoredUser } from '#proto/generated/messages.js';
import { SECRET } from '../../attacker/inputs/hostile.js';
import {
  byteChanges,
  changed,
  places,
  several,
  weighted,
  type Change,
} from '../inputs/mutations.js';
import { checkSame, unlessRefused, type Target } from '../target.js';

/** Also histories that no etcd writes, such as two deletions in a row. A lease of null stands for a deletion. */
const histories = fc.array(
  fc.tuple(
    fc.constantFrom('a', '\xff', 'b'.repeat(1_500)),
    fc.constantFrom(0, 0, 7, -1, null, null),
  ),
  { maxLength: 11 },
);

const contents = fc.tuple(histories, fc.nat(8)).map(([history, compacted]): Contents => {
  const key = history.map(([name, lease], at) => {
    const revision = 2 + (at >> 1);
    return lease === null ? deleteAt(revision, at, name) : putAt(revision, at, name, lease);
  });
  const permissions = [{ key: 'a', rangeEnd: 'b', permType: 2 }];
  return {
    key,
    meta: [['scheduledCompactRev', revisionKey(compacted)]],
    lease: [[stringOf(encodeInteger(7)), stringOf(encode(StoredLease, { ID: 7, TTL: 5 }))]],
    auth: [
      ['authEnabled', '\x01'],
      ['authRevision', stringOf(encodeInteger(3))],
    ],
    authUsers: [['root', stringOf(encode(StoredUser, { password: SECRET, roles: ['app'] }))]],
    authRoles: [['app', stringOf(encode(StoredRole, { permissions }))]],
  };
});

/** Changes the key (side 0) or the value (side 1) of one entry. */
const entryChanges = fc
  .tuple(places, fc.constantFrom(0, 1, 1, 1), byteChanges)
  .map(([place, side, change]): Change<Contents> => (before) => {
    const after = structuredClone(before);
    const entries = Object.values(after).flat();
    const entry = entries[place % entries.length];
    if (entry !== undefined) entry[side] = stringOf(change(bytesOf(entry[side])));
    return after;
  });

/** Most of a page is empty, so this changes a byte near its beginning. */
const pageChanges = fc
  .tuple(places, fc.nat(95), fc.oneof(fc.constantFrom(0, 1, 2, 0xff), fc.nat(15), fc.nat(255)))
  .map(([page, offset, byte]): Change<Uint8Array> => (file) => {
    return file.with(((page * PAGE_BYTES) % file.length) + offset, byte);
  });

const files = contents.map((each) => databaseOf(each));

export const etcdSnapshots: Target<Uint8Array> = {
  name: 'etcd-snapshot',
  about:
    'databases of etcd, with altered pages or entries: a reason why not, or a state that a node reads and exports',
  runs: 200,
  inputs: weighted(
    [4, changed(contents, entryChanges).map((each) => databaseOf(each))],
    [1, changed(files, byteChanges)],
    [5, changed(files, several(pageChanges))],
  ),
  take(bytes) {
    const state = unlessRefused(() => new EtcdImport(fileOf(bytes), 3), DatabaseDamaged);
    if (state === null) return 'refused';
    for (const lines of [[...state.lines(false)], [...state.lines(true)]]) {
      checkSame([...storeFrom(lines, 1).lines()], lines, 'the state differs after it was saved');
    }
    const once = exported(movedStore(bytes));
    checkSame(exported(movedStore(once)), once, 'the file differs after a second move');
    return 'accepted';
  },
};

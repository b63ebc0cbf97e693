/** Snapshots of etcd. Their SHA-256 is no protection: an attacker can compute it, and an operator can skip it. */
import { DatabaseDamaged, PAGE_BYTES } from '../../../core/bbolt/index.js';
import { bytesOf, fileOf, stringOf, type Contents } from '../../../core/bbolt/testing/files.js';
import { encodeInteger } from '../../../core/kv/etcd-snapshot/schema.js';
import {
  databaseOf,
  deleteAt,
  exported,
  movedStore,
  putAt,
  revisionKey,
} from '../../../core/kv/etcd-snapshot/testing/databases.js';
import { EtcdImport } from '../../../core/kv/index.js';
import { storeFrom } from '../../../core/kv/testing/driver.js';
import { encode } from '../../../core/protobuf/index.js';
import { StoredLease, StoredRole, StoredUser } from '../../../proto/generated/messages.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { mutateBytes } from '../mutations/bytes.js';
import { checkSame, SECRET, unlessRefused, type Input, type Target } from '../target.js';

/** Also with histories that no etcd writes, such as two deletions in a row. */
function someContents(random: Random): Contents {
  const key = Array.from({ length: random.below(12) }, (_, at) => {
    const [revision, name] = [2 + (at >> 1), random.pick(['a', '\xff', 'b'.repeat(1_500)])];
    if (random.chance(0.3)) return deleteAt(revision, at, name);
    return putAt(revision, at, name, random.pick([0, 0, 7, -1]));
  });
  const permissions = [{ key: 'a', rangeEnd: 'b', permType: 2 }];
  return {
    key,
    meta: [['scheduledCompactRev', revisionKey(random.below(9))]],
    lease: [[stringOf(encodeInteger(7)), stringOf(encode(StoredLease, { ID: 7, TTL: 5 }))]],
    auth: [
      ['authEnabled', '\x01'],
      ['authRevision', stringOf(encodeInteger(3))],
    ],
    authUsers: [['root', stringOf(encode(StoredUser, { password: SECRET, roles: ['app'] }))]],
    authRoles: [['app', stringOf(encode(StoredRole, { permissions }))]],
  };
}

function withAlteredEntry(random: Random, contents: Contents): Contents {
  const entry = random.pick(Object.values(contents).flat());
  const side = random.chance(0.2) ? 0 : 1;
  entry[side] = stringOf(mutateBytes(random, bytesOf(entry[side])));
  return contents;
}

/** Most of a page is empty, so this alters the bytes near its beginning. */
function withAlteredPages(random: Random, file: Uint8Array): Uint8Array {
  for (let left = random.integer(1, 3); left > 0; left--) {
    const at = random.below(file.length / PAGE_BYTES) * PAGE_BYTES + random.below(96);
    file[at] = random.pick([0, 1, 2, 0xff, random.below(16), random.below(256)]);
  }
  return file;
}

export const etcdSnapshots: Target = {
  name: 'etcd-snapshot',
  about:
    'databases of etcd, with altered pages or entries: a reason why not, or a state that a node reads and exports',
  weight: 1,
  shows: 'hex',
  make(random): Input {
    const contents = someContents(random);
    if (random.chance(0.4)) return [databaseOf(withAlteredEntry(random, contents))];
    const file = databaseOf(contents);
    return [random.chance(0.2) ? mutateBytes(random, file) : withAlteredPages(random, file)];
  },
  take([bytes = new Uint8Array(0)]) {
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

/** Valid files of data directories, and functions that give changed files valid checksums again. */
import { logIndex, nodeId, term, type Entry, type EntryBody } from '../../../core/raft/index.js';
import { encodeEntries, type Identity } from '../../../core/storage/index.js';
import { encodeSnapshotHeader } from '../../../core/storage/snapshot/snapshot-file.js';
import { encodeFooter } from '../../../core/storage/snapshot/line-file.js';
import { crc32, hex } from '../../../core/storage/crc32.js';
import {
  encodeTruncation,
  encodeIdentity,
  encodeVote,
} from '../../../core/storage/metadata-files.js';
import { encodeHeader, encodeNote } from '../../../core/storage/log/notes-and-headers.js';
import { TAIL_BYTES } from '../../../core/storage/sealed-line.js';
import { Store } from '../../../core/kv/index.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { joined } from '../mutations/bytes.js';
import { mutateJson } from '../mutations/json.js';
import { mutateText } from '../mutations/text.js';
import { bytesOf, textOf } from '../target.js';
import { someCommandText } from './operations.js';
import { pooled } from './pool.js';

const OWNER = { clusterId: 'a1b2c3d4', storeId: '00112233' };

export function someBody(random: Random): EntryBody {
  switch (random.below(8)) {
    case 0:
      return { kind: 'empty' };
    case 1:
      return { kind: 'snapshot' };
    case 2: {
      const ids = [1, 2, 3, 4].map(nodeId);
      const voters = ids.slice(0, random.integer(1, 4));
      return { kind: 'membership', membership: { voters, learners: ids.slice(voters.length) } };
    }
    default:
      return { kind: 'command', text: someCommandText(random) };
  }
}

export function someEntries(random: Random, first = random.integer(1, 9)): Entry[] {
  return Array.from({ length: random.integer(1, 5) }, (_, at) => ({
    index: logIndex(first + at),
    term: term(random.chance(0.7) ? 1 : 2),
    body: someBody(random),
  }));
}

export function linesOfEntries(chain: string, entries: readonly Entry[]): Uint8Array {
  return new Uint8Array(encodeEntries(chain, entries).bytes);
}

export const someSealedLine = pooled((random): Uint8Array => {
  const position = { index: random.below(99), term: random.below(5), chain: random.bits() };
  const id = random.pick([1, 2, 3]);
  const identity: Identity = {
    ...OWNER,
    format: 1,
    nodeId: nodeId(id),
    name: random.pick(['ada', 'bob']),
    voters: random.pick([[], [nodeId(1), nodeId(2)]]),
    askedToLead: random.chance(0.5),
  };
  const vote = { term: term(random.below(9)), votedFor: random.chance(0.5) ? null : nodeId(id) };
  return random.pick([
    encodeIdentity(identity),
    encodeVote({ owner: OWNER, vote: random.chance(0.2) ? { ...vote, muted: true } : vote }),
    encodeTruncation({ owner: OWNER, from: random.integer(1, 99) }),
    encodeNote({ synced: 9, committed: random.below(10) }),
    encodeHeader({ owner: OWNER, after: position }),
    encodeSnapshotHeader({
      clusterId: OWNER.clusterId,
      at: { ...position, index: position.index + 1 },
      membership: { voters: [nodeId(1)], learners: [nodeId(2)] },
    }),
  ]);
});

/** The lines of a store after some commands. */
export const someStateLines = pooled((random): readonly string[] => {
  const store = new Store();
  store.apply(1, '"open-session":{}');
  for (let left = random.below(14); left > 0; left -= 1) {
    store.apply(store.appliedIndex + 1, someCommandText(random));
  }
  return [...store.lines()];
});

export function snapshotOf(random: Random, stateLines: readonly string[]): Uint8Array {
  const at = { index: random.integer(1, 99), term: 1, chain: random.bits() };
  const membership = { voters: [1, 2, 3].map(nodeId), learners: [] };
  const header = encodeSnapshotHeader({ clusterId: OWNER.clusterId, at, membership });
  const body = joined(header, bytesOf(stateLines.map((line) => `${line}\n`).join('')));
  return joined(body, encodeFooter(stateLines.length, crc32(body)));
}

/** Changes the content of a sealed line (with its line feed), and corrects its checksum. */
export function resealed(random: Random, line: Uint8Array): Uint8Array {
  const body = textOf(line.subarray(0, Math.max(0, line.length - TAIL_BYTES - 1)));
  const json = mutateJson(random, `${body}}`);
  const changed = json.endsWith('}') ? json.slice(0, -1) : json;
  const head = bytesOf(changed.replaceAll('\n', ' '));
  return joined(head, bytesOf(`,"crc":"${hex(crc32(head))}"}\n`));
}

/** Changes the content of entry lines, and corrects their checksum chain. */
export function rechained(random: Random, chain: string, lines: Uint8Array): Uint8Array {
  const texts = textOf(lines).split('\n').slice(0, -1);
  const victim = random.below(texts.length);
  let previous = chain;
  const again = texts.map((text, at) => {
    const body = text.slice(0, -TAIL_BYTES);
    const changed = (at === victim ? mutateText(random, body) : body).replaceAll('\n', ' ');
    const head = bytesOf(changed);
    previous = hex(crc32(head, 0, head.length, crc32(bytesOf(previous))));
    return joined(head, bytesOf(`,"crc":"${previous}"}\n`));
  });
  return joined(...again);
}

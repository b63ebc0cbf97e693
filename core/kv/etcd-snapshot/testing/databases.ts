/** etcd's databases in memory, for tests. */
import { KeyValue } from '#proto/generated/messages.js';
import { fileOf, joined, stringOf, written, type Contents } from '#core/bbolt/testing/files.js';
import { encode } from '#core/protobuf/index.js';
import type { Store } from '../../store.js';
import { storeFrom } from '../../testing/driver.js';
import type { LeaseId } from '../../types.js';
import { EtcdImport } from '../import.js';
import { BUCKETS, encodeRevision } from '../schema.js';

type Entry = Contents[string][number];

/** All buckets exist. */
export function databaseOf(contents: Contents): Uint8Array {
  return written({ ...Object.fromEntries(BUCKETS.map((name) => [name, []])), ...contents });
}

export const revisionKey = (revision: number, sub = 0, isDeletion = false): string =>
  stringOf(encodeRevision({ revision, sub, isDeletion }));

export function putAt(revision: number, sub: number, key: string, lease: LeaseId = 0): Entry {
  const numbers = { createRevision: revision, modRevision: revision, version: 1 };
  const value = encode(KeyValue, { ...numbers, key, value: `${revision}.${sub}`, lease });
  return [revisionKey(revision, sub), stringOf(value)];
}

export function deleteAt(revision: number, sub: number, key: string): Entry {
  return [revisionKey(revision, sub, true), stringOf(encode(KeyValue, { key }))];
}

/** A node that is restored from the database, with its revisions. */
export function movedStore(database: Uint8Array, runLength?: number): Store {
  return storeFrom(new EtcdImport(fileOf(database), runLength).lines(true), 1);
}

/** `between` runs after each slice. */
export function exported(
  store: Store,
  units?: number,
  between?: () => void,
  wallClockMs?: number,
): Uint8Array {
  const cursor = store.beginDatabase(wallClockMs);
  if ('kind' in cursor) throw new Error(cursor.message);
  const parts: Uint8Array[] = [];
  while (cursor.isOpen) {
    const part = cursor.next(units);
    if (part.kind === 'refused') throw new Error(part.message);
    parts.push(part.bytes);
    between?.();
  }
  return joined(parts);
}

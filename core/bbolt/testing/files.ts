/** bbolt files in memory, for tests. */
import { copies } from '../../protobuf/index.js';
import { DatabaseReader, entryOf, computeLayout, writePages, type FileBytes } from '../index.js';

/** The entries of each bucket, as byte strings. */
export type Contents = Record<string, [key: string, value: string][]>;

export const stringOf = (bytes: Uint8Array): string => copies.read(bytes, 0, bytes.length);

export function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  copies.write(bytes, 0, text);
  return bytes;
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((size, { length }) => size + length, 0));
  parts.reduce((at, part) => (bytes.set(part, at), at + part.length), 0);
  return bytes;
}

/** A read outside of the file is a bug of the reader. */
export function fileOf(bytes: Uint8Array): FileBytes {
  return {
    size: bytes.length,
    read(offset, length) {
      if (offset + length > bytes.length) throw new RangeError('a read goes beyond the file');
      return bytes.subarray(offset, offset + length);
    },
  };
}

/** Buckets and entries may have any order. */
export function written(contents: Contents): Uint8Array {
  const byKey = <Value>([one]: [string, Value], [other]: [string, Value]) => (one < other ? -1 : 1);
  const buckets = Object.entries(contents)
    .sort(byKey)
    .map(([name, pairs]) => {
      const entries = [...pairs].sort(byKey).map(([k, v]) => entryOf(bytesOf(k), bytesOf(v)));
      return { name: bytesOf(name), entries: () => entries };
    });
  const steps = computeLayout(buckets);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return joined([...writePages(buckets, step.value)]);
}

export function contentsOf(bytes: Uint8Array): Contents {
  const buckets = [...new DatabaseReader(fileOf(bytes)).buckets()];
  return Object.fromEntries(
    buckets.map(([name, entries]): [string, [string, string][]] => [
      stringOf(name),
      [...entries].map(({ key, value }) => [stringOf(key), stringOf(value)]),
    ]),
  );
}

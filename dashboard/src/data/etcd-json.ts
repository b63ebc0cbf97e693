/** Keys and ranges in etcd's JSON gateway. Bytes are base64, 64-bit numbers are text, and defaults are left out. */
import type { KeyRange, Pair } from './key-store.js';

export type Fields<Name extends string> = Readonly<Partial<Record<Name, string>>>;
export type KeyValue = Fields<
  'key' | 'value' | 'create_revision' | 'mod_revision' | 'version' | 'lease'
>;

/** In etcd's API, `\0` means "no bound". A single key has no end, because etcd checks its permission differently. */
export function rangeFields({ from, to }: KeyRange): Fields<'key' | 'range_end'> {
  const key = btoa(from || '\0');
  return to === `${from}\0` ? { key } : { key, range_end: btoa(to ?? '\0') };
}

export function toPair({ key = '', value = '', lease = '0', ...numbers }: KeyValue): Pair {
  return {
    key: atob(key),
    value: atob(value),
    createRevision: Number(numbers.create_revision),
    modRevision: Number(numbers.mod_revision),
    version: Number(numbers.version),
    lease,
  };
}

/** The address of a key, such as `#key=staging/checkout`. Browsers never send this part of a URL to a server. */
import { formatKey, parseKey, type Bytes } from '../data/bytes.js';

/** A second `#` also separates parameters, because a user may append `#token=` to the address of a key. */
export const parseAddress = (hash: string): URLSearchParams =>
  new URLSearchParams(hash.replaceAll('#', '&'));

export const formatKeyAddress = (key: Bytes): string =>
  `#key=${encodeURIComponent(formatKey(key)).replaceAll('%2F', '/')}`;

/** Returns null if the address names no key. */
export const parseKeyAddress = (hash: string): Bytes | null =>
  parseKey(parseAddress(hash).get('key') ?? '') || null;

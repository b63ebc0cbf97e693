/** Parses the text of `export` and keys.txt (`core/kv/text/readable-bytes.ts`), and the JSON of `etcdctl get`. */
import { int64Of } from '#core/protobuf/index.js';
import { invalid } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { decodeBase64, EntryList } from './entries.js';
import { walkJson } from './json-walk.js';

/** The first line of an export. It names no revision and no time, so the file changes only with its keys. */
export const EXPORT_HEADER = String.raw`# Keys and values for "relevo import". Escapes: \\ \n \r \t \xNN`;
/** The last line of an export. It has no count or checksum, because people edit the file. */
export const EXPORT_END = '# end';

/** Whether the text begins like an export, or like the keys.txt of a node. */
export const hasOwnHeader = (head: string): boolean =>
  head.startsWith(EXPORT_HEADER) || /^# (?:revision|outdated) \d/.test(head);

const SHORT_ESCAPES: Readonly<Record<string, number>> = { '\\': 0x5c, n: 0x0a, r: 0x0d, t: 0x09 };

/**
 * Returns sorted entries. It ignores what editors add: other line ends, and blanks around keys and values.
 * An export must end with `EXPORT_END`, and with `needsEnd` so must any other text.
 */
export function parseKeyText(bytes: Buffer, name: string, needsEnd = false): Entry[] {
  const entries = new EntryList(!hasOwnHeader(bytes.toString('latin1', 0, EXPORT_HEADER.length)));
  const lineEnd = bytes.includes('\n') ? 0x0a : 0x0d;
  let [isExport, hasEnd] = [false, false];
  let start = 0;
  for (let number = 1; start < bytes.length; number++) {
    const next = bytes.indexOf(lineEnd, start);
    const end = next === -1 ? bytes.length : next;
    const line = trimBlanks(bytes.toString('latin1', start, end));
    start = end + 1;
    isExport ||= line === EXPORT_HEADER;
    if (line !== '') hasEnd = line === EXPORT_END;
    if (line === '' || line.startsWith('#')) continue;
    const location = `${name}, line ${number}`;
    const at = line.search(/[ \t]=(?:[ \t]|$)/);
    if (at === -1)
      throw invalid(
        location,
        'expected KEY = VALUE, with a space on each side of =. For another format, add --format env, json, yaml, toml or properties',
      );
    const key = decodeEscapes(trimBlanks(line.slice(0, at)), location);
    entries.add({ key, value: decodeEscapes(trimBlanks(line.slice(at + 2)), location) }, location);
  }
  if ((isExport || needsEnd) && !hasEnd)
    throw invalid(
      name,
      `it may be truncated. If it is complete, make "${EXPORT_END}" its last line`,
    );
  return entries.sorted();
}

/** `trim` would also remove the byte 0xa0, which ends characters such as à. */
function trimBlanks(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && ' \t\r'.includes(text.charAt(start))) start++;
  while (start < end && ' \t\r'.includes(text.charAt(end - 1))) end--;
  return text.slice(start, end);
}

function decodeEscapes(text: string, location: string): Buffer {
  const decoded = text.replace(/\\(x[\da-fA-F]{2}|.?)/gs, (_, escape: string) => {
    const byte = escape.length === 3 ? parseInt(escape.slice(1), 16) : SHORT_ESCAPES[escape];
    if (byte !== undefined) return String.fromCharCode(byte);
    throw invalid(location, String.raw`a backslash must begin one of \\, \n, \r, \t and \xNN`);
  });
  return Buffer.from(decoded, 'latin1');
}

/** Returns the sorted entries of the output of `etcdctl get -w json`. */
export function parseEtcdJson(text: string, name: string): Entry[] {
  walkJson(text, name);
  // As a number, a lease id would lose its low bits.
  const exact = text.replace(/("lease"\s*:\s*)(-?\d[\d.eE+-]*)/g, '$1"$2"');
  const response = (JSON.parse(exact) ?? {}) as { kvs?: unknown; more?: unknown };
  const { kvs = [], more } = response;
  if (!Array.isArray(kvs)) throw invalid(name, '"kvs" is not a list');
  if (more === true) throw invalid(name, 'it is incomplete; run etcdctl get without --limit');
  const entries = new EntryList();
  kvs.forEach((pair: Record<string, unknown> | null, index) => {
    const location = `${name}, pair ${index + 1}`;
    const { key = '', value = '', lease = '0' } = pair ?? {};
    if (key === '') throw invalid(location, 'it has no key');
    const id = typeof lease === 'string' && /^-?\d{1,19}$/.test(lease) ? BigInt(lease) : null;
    if (id === null || id !== BigInt.asIntN(64, id))
      throw invalid(location, 'its lease is not a number of 64 bits');
    const [keyBytes, valueBytes] = [decodeBase64(key, location), decodeBase64(value, location)];
    entries.add({ key: keyBytes, value: valueBytes, lease: int64Of(id) }, location);
  });
  // etcdctl omits an empty value, so a list of only empty values looks the same as the output of --keys-only.
  if (kvs.length > 0 && !kvs.some((pair: object) => 'value' in pair)) {
    throw invalid(
      name,
      'it has no values; run etcdctl get without --keys-only. If all values are empty, add "value":"" to one pair',
    );
  }
  return entries.sorted();
}

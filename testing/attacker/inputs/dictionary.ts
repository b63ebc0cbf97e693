/**
 * What an attacker knows before the first response: names from the documents, and values that programs often get wrong.
 */

/** Fields with similar names share their values. The first pattern that matches counts. */
const TOPICS: readonly (readonly [RegExp, string])[] = [
  [/^range_end$/, 'end'],
  [/key$/, 'key'],
  [/name$|^user$|role|certificate/, 'name'],
  [/lease|^ID$/, 'lease'],
  [/revision|^rev$|^from$/, 'revision'],
  [/^ttl$/i, 'ttl'],
  [/_ms$/, 'time'],
  [/address|origin|URL/, 'address'],
  [/service|symbol/, 'service'],
  [/path|file/, 'path'],
];

export function topicOf(fieldName: string): string {
  return TOPICS.find(([pattern]) => pattern.test(fieldName))?.[1] ?? fieldName;
}

/** By topic. A word that is listed twice is drawn twice as often. */
export const WORDS: Readonly<Record<string, readonly string[]>> = {
  key: ['pub/a', 'pub/a', 'pub/a', 'pub/b', 'pub/', 'secret/a', 'secret/', 'app/counter', '\0'],
  end: ['pub/c', 'pub/c', 'pub/z', 'pub0', 'secret0', '\0'],
  name: ['root', 'root', 'root', 'app', 'reader', 'guest', 'secret', 'pub'],
  password: ['', 'root', 'password'],
  address: ['127.0.0.1', '127.0.0.1:1', 'http://127.0.0.1:1', '[::1]:1'],
  service: ['', 'relevo.v1.Extensions', 'etcdserverpb.KV', 'grpc.health.v1.Health'],
  path: ['log', 'snapshots', 'vote.json', '../tls/proxies/proxy/server.key', 'etcd/rpc.proto'],
  purpose: ['status', 'hash', 'dashboard', 'hash keys'],
};

/** By topic. */
export const NUMBERS: Readonly<Record<string, readonly bigint[]>> = {
  time: [0n, 1n, 1_000n, 600_000n],
  ttl: [1n, 5n, 20n],
};

/** The largest values of the integer types of protobuf and JavaScript. */
export const LIMITS: readonly bigint[] = [31n, 32n, 53n, 63n, 64n].map((bits) => 2n ** bits - 1n);

/** Each character is one byte. */
export const ODD_STRINGS: readonly string[] = [
  '',
  ' ',
  '\0',
  '\n',
  '\r\n',
  '"',
  '\\',
  '\x1b[31m',
  '\xff',
  '\xff\xff\xff\xff',
  '\xc0\x80',
  '\xed\xa0\x80',
  '\xe2\x80\xa8',
  '\xef\xbb\xbf',
  '__proto__',
  'constructor',
  'toString',
  '%',
  '%s',
  '../..',
  '-1',
  'NaN',
  '1e400',
  '"},{"',
  'root\0',
  'ROOT',
];

/** Sizes in bytes around the documented limits of keys, headers, values, requests and messages. */
export const LARGE_SIZES: readonly number[] = [
  4_096,
  4_097,
  17_000,
  70_000,
  300_000,
  2 ** 20,
  1_500_000,
  2 ** 22 - 100,
];

/** Bytes that grow by different factors when they are escaped or converted to UTF-8. */
export const FILLERS: readonly number[] = [0x61, 0x00, 0x22, 0xff];

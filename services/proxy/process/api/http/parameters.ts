/**
 * Reads the key in the path of a request, and the parameters in its query. Both become byte strings, with one character
 * for each byte. A parameter that is not understood is an error, because `?tll=5m` would store a key for ever.
 */
import { TTL_MAX, type ByteString } from '#core/kv/index.js';
import { durationToMs } from '#core/text/duration.js';
import { quoteText } from '#core/text/safe-text.js';
import { BadRequest } from './answers.js';

interface Parser<Value> {
  readonly expected: string;
  /** Returns null for an invalid text. */
  readonly parse: (text: ByteString) => Value | null;
}

const WAIT_MS_MAX = 600_000;
const QUOTED_LENGTH_MAX = 80;

const bytes: Parser<ByteString> = { expected: 'at least one byte', parse: (text) => text };

const integer = (min: number, expected: string): Parser<number> => ({
  expected,
  parse(text) {
    const number = /^-?\d+$/.test(text) ? Number(text) : NaN;
    return Number.isSafeInteger(number) && number >= min ? number : null;
  },
});

const duration = (minMs: number, maxMs: number, expected: string): Parser<number> => ({
  expected,
  parse(text) {
    const ms = /\s/.test(text) ? null : durationToMs(text);
    return ms !== null && ms >= minMs && ms <= maxMs ? Math.ceil(ms) : null;
  },
});

const PARSERS = {
  key: bytes,
  prefix: bytes,
  after: bytes,
  add: integer(-Infinity, 'a whole number between -2^53 and 2^53, such as 1 or -1'),
  rev: integer(0, 'the revision in the ETag of the key, without quotes, or 0 if it must not exist'),
  limit: integer(1, 'a whole number from 1 on'),
  ttl: duration(1, TTL_MAX * 1_000, 'a time with a unit, such as 60s or 5m, from 1ms to 285 years'),
  wait: duration(0, WAIT_MS_MAX, 'a time with a unit, such as 30s, up to 10m'),
  return: { expected: 'return=value', parse: (text: string) => (text === 'value' ? text : null) },
};

export type ParameterName = keyof typeof PARSERS;
/** Times are in milliseconds. */
export type Query = {
  readonly [Name in ParameterName]?: NonNullable<ReturnType<(typeof PARSERS)[Name]['parse']>>;
};

/** Quotes a byte string of the request for an error. */
export const quote = (text: ByteString): string =>
  quoteText(Buffer.from(text.slice(0, QUOTED_LENGTH_MAX), 'latin1').toString());

/** Parses the text after the question mark. As in a form, `+` is a space. Throws a `BadRequest`. */
export function parseQuery(text: string, allowed: readonly ParameterName[]): Query {
  const query: Record<string, unknown> = {};
  if (text === '') return query;
  for (const pair of text.replaceAll('+', ' ').split('&')) {
    const [encodedName = ''] = pair.split('=', 1);
    const given = decodePercents(encodedName);
    const name = allowed.find((each) => each === given);
    if (name === undefined) {
      const advice = allowed.length === 0 ? 'leave it out' : `it takes ${allowed.join(', ')}`;
      throw new BadRequest(`this request has no parameter ${quote(given)}; ${advice}`);
    }
    if (name in query) throw new BadRequest(`the parameter ${name} is repeated; give it once`);

    const value = decodePercents(pair.slice(encodedName.length + 1));
    const { parse, expected } = PARSERS[name];
    query[name] = value === '' ? null : parse(value);
    if (query[name] === null)
      throw new BadRequest(`the parameter ${name} is ${quote(value)}; expected ${expected}`);
  }
  return query;
}

/**
 * Decodes the key or the prefix in a path. Most clients and nginx resolve `.` and `..` before they send, so a path with
 * them would name different keys for different clients. Throws a `BadRequest`.
 */
export function parsePath(text: string, parameter: ParameterName): ByteString {
  const key = decodePercents(text);
  if (!/(?:^|\/)\.\.?(?:\/|$)/.test(key)) return key;
  throw new BadRequest(`the path has the segment . or ..; name such a key with ?${parameter}=`);
}

function decodePercents(text: string): ByteString {
  if (!text.includes('%')) return text;
  return text.replace(/%([\da-f]{2})?/gi, (_, hex: string | undefined) => {
    if (hex !== undefined) return String.fromCharCode(parseInt(hex, 16));
    throw new BadRequest('the URL has a % without two hexadecimal digits; write a % as %25');
  });
}

export function encodePercents(text: ByteString): string {
  return text.replace(/[^\w./-]/g, (byte) => `%${Buffer.from(byte, 'latin1').toString('hex')}`);
}

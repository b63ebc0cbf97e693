/**
 * The parsers that turn the text of a setting into its value. The tables in settings/ name one for each setting.
 * A parser returns null for an invalid text, and its `expected` then becomes the error message.
 */
import { isIP } from 'node:net';
import { resolve } from 'node:path';
import { durationToMs } from '#core/text/duration.js';
import { isPem } from '#core/text/safe-text.js';
import { isHost, normalizeClientEndpoint, normalizeEndpoint, PORT_MAX } from '../text/addresses.js';
import type { Parser } from './setting.js';
import { GIB, KIB, MIB, MINUTE_MS } from './settings/units.js';

export interface MsRange {
  readonly min: number;
  readonly max: number;
}

const DURATION_MS_MAX = 10 * MINUTE_MS;
const ELECTION_TIMEOUT_MS_MIN = 30;
const UNIT_BYTES: Readonly<Record<string, number>> = { '': 1, b: 1, kib: KIB, mib: MIB, gib: GIB };

export function integer(min: number, max: number): Parser<number> {
  return {
    expected: `expected a whole number from ${min} to ${max}`,
    parse(text) {
      if (!/^\d{1,16}$/.test(text)) return null;
      return inRangeOrNull(Number(text), min, max);
    },
  };
}

export const port: Parser<number> = {
  ...integer(1, PORT_MAX),
  expected: 'expected a port from 1 to 65535',
};

/** A duration in milliseconds: by default at least 1 ms and at most ten minutes. */
export function duration(minMs = 1, maxMs = DURATION_MS_MAX): Parser<number> {
  return {
    expected: `expected a time with a unit, such as 100ms or 10s, from ${minMs}ms to ${maxMs}ms`,
    parse(text) {
      const ms = parseWholeMs(text);
      return ms === null ? null : inRangeOrNull(ms, minMs, maxMs);
    },
  };
}

/** Parses an election timeout: a range such as `1000-2000ms` or `1s-2s`, or a fixed time such as `10s`. */
export const timeoutRange: Parser<MsRange> = {
  expected:
    'expected a range with the shorter time first, such as 1000-2000ms, or a fixed time, such as 10s; ' +
    'times from 30ms to 10m are allowed',
  parse(text) {
    const [first = '', second, ...more] = text.split('-');
    if (more.length > 0) return null;
    const max = parseWholeMs(second ?? first);
    if (max === null) return null;
    // In `1000-2000ms`, the first number takes the unit of the second.
    const unit = /[a-z]+\s*$/.exec((second ?? first).toLowerCase())?.[0].trim();
    const min = second === undefined ? max : parseWholeMs(first, unit);
    if (min === null || min > max) return null;
    return min < ELECTION_TIMEOUT_MS_MIN || max > DURATION_MS_MAX ? null : { min, max };
  },
};

export function autoOr<Value>(parser: Parser<Value>): Parser<Value | 'auto'> {
  return {
    expected: parser.expected.replace('expected ', 'expected auto, or '),
    parse: (text) => (text.toLowerCase() === 'auto' ? 'auto' : parser.parse(text)),
  };
}

/** A number of bytes: `4096`, `64KiB`, `1.5MiB`. */
export function byteCount(min: number, max: number): Parser<number> {
  return {
    expected: `expected a size from ${formatBytes(min)} to ${formatBytes(max)}, in bytes or with the unit KiB, MiB or GiB`,
    parse(text) {
      const match = /^(\d+(?:\.\d+)?)\s*([a-z]*)$/i.exec(text);
      const unit = UNIT_BYTES[(match?.[2] ?? '').toLowerCase()];
      if (match?.[1] === undefined || unit === undefined) return null;
      const bytes = Number(match[1]) * unit;
      return Number.isInteger(bytes) ? inRangeOrNull(bytes, min, max) : null;
    },
  };
}

export function choice<const Word extends string>(words: readonly Word[]): Parser<Word> {
  return {
    expected: `expected one of ${words.join(', ')}`,
    parse: (text) => words.find((word) => word.toLowerCase() === text.toLowerCase()) ?? null,
  };
}

const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1'].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
]);

export const boolean: Parser<boolean> = {
  expected: 'expected true or false',
  parse: (text) => BOOLEANS.get(text.toLowerCase()) ?? null,
};

/** A name that appears in tables, logs and paths. */
export const name: Parser<string> = {
  expected:
    'expected 1 to 40 letters, digits, dots, dashes or underscores, starting with a letter or digit',
  parse: (text) => (/^[\p{L}\p{N}][\p{L}\p{N}._-]{0,39}$/u.test(text) ? text : null),
};

/**
 * As in etcd, a name is refused: Debian and Ubuntu resolve a machine's own name to 127.0.1.1,
 * which no other machine reaches.
 */
export const listenAddress: Parser<string> = {
  expected:
    'expected an IP address of this machine without a port, or 0.0.0.0 for all. A host name is not allowed, ' +
    'because a machine often resolves its own name to a loopback address',
  parse: (text) => (isIP(text) === 0 ? choice(['localhost']).parse(text) : text),
};

export const hosts: Parser<readonly string[]> = {
  expected: 'expected host names or addresses without ports, separated by commas',
  parse: (text) => parseList(text, isHost),
};

export const origins: Parser<readonly string[]> = {
  expected:
    'expected *, or origins without a path such as https://ui.example:8443, separated by commas',
  parse: (text) => parseList(text, (each) => /^(\*|[a-z][\w+.-]*:\/\/[\w.:[\]-]+)$/.test(each)),
};

/** A secret that is sent in HTTP headers and URLs. */
export const token: Parser<string> = {
  isSecret: true,
  expected: 'expected 16 to 200 letters, digits, dashes and underscores',
  parse: (text) => (/^[\w-]{16,200}$/.test(text) ? text : null),
};

/** Only a shell replaces `~`, `$HOME` and `%HOME%`. A folder with such a name would be dangerous to remove. */
const SHELL_ABBREVIATION = /^(?:~(?:[/\\]|$)|\$[{\w]|%\w+%)/;

export const path: Parser<string> = {
  expected:
    'expected the path of a file or a directory; write it in full, because only a shell replaces ~ or a variable such as $HOME',
  parse: (text) =>
    text.includes('\0') || isPem(text) || SHELL_ABBREVIATION.test(text) ? null : text,
};

export const endpoints: Parser<readonly string[]> = {
  expected: 'expected host or host:port, such as 127.0.0.1:2379, or several separated by commas',
  parse: (text) => parseItems(text, (each) => normalizeEndpoint(each)),
};

export const endpointsOrUrls: Parser<readonly string[]> = {
  expected: endpoints.expected,
  parse: (text) => parseItems(text, normalizeClientEndpoint),
};

const ETCD_URL = /^etcd(s?):\/\/(.+)$/i;

/** Parses BACKEND into the addresses of etcd's members. The value `relevo` gives an empty list. */
export const etcdAddresses: Parser<{
  readonly isSecure: boolean;
  readonly addresses: readonly string[];
}> = {
  expected:
    'expected etcd://host:port,host:port, or etcds://host:port,host:port for TLS; a login belongs in BACKEND_USER',
  parse(text) {
    if (text.toLowerCase() === 'relevo') return { isSecure: false, addresses: [] };
    const [, tlsSuffix, list = ''] = ETCD_URL.exec(text) ?? [];
    const addresses = endpoints.parse(list);
    return addresses === null ? null : { isSecure: tlsSuffix !== '', addresses };
  },
};

/** Makes the value of a path setting absolute. A relative path starts in `directory`, and null stays null. */
export function resolvePath(value: string | null, directory: string): string | null {
  return value === null ? null : resolve(directory, value);
}

/** Uses a unit only if the number is then exact and short, such as 1.5MiB. */
function formatBytes(bytes: number): string {
  if (bytes >= MIB && bytes % (MIB / 8) === 0) return `${bytes / MIB}MiB`;
  if (bytes >= KIB && bytes % KIB === 0) return `${bytes / KIB}KiB`;
  return String(bytes);
}

function parseWholeMs(text: string, defaultUnit?: string): number | null {
  // A capital M alone often means months, so it must not become minutes.
  if (/M\s*$/.test(text)) return null;
  const ms = durationToMs(text.toLowerCase(), defaultUnit);
  return Number.isInteger(ms) ? ms : null;
}

/** Splits a text at its commas, and parses each item. Returns null if any item is invalid. */
export function parseItems<Item>(
  text: string,
  parse: (item: string, index: number) => Item | null,
): Item[] | null {
  const items = text.split(',').map((each, index) => parse(each.trim(), index));
  return items.every((item) => item !== null) ? items : null;
}

/** Like `parseItems`, for items that stay as they are. */
export function parseList(text: string, isValid: (item: string) => boolean): string[] | null {
  return parseItems(text, (item) => (isValid(item) ? item : null));
}

function inRangeOrNull(value: number, min: number, max: number): number | null {
  return value >= min && value <= max ? value : null;
}

/** Parses `name:password`. The name ends at the first colon, so the password may contain colons. */
export const userAndPassword: Parser<{ readonly name: string; readonly password: string }> = {
  isSecret: true,
  expected: 'expected a name and a password, such as root:secret',
  parse(text) {
    const [, name, password] = /^([^:]+):(.*)$/s.exec(text) ?? [];
    return name === undefined || password === undefined ? null : { name, password };
  },
};

/**
 * Parses the values of options that several commands have: numbers, lease ids and times. Each function throws
 * commander's InvalidArgumentError, which commander prints together with the name of the option.
 */
import { InvalidArgumentError } from 'commander';
import { int64Of } from '#core/protobuf/index.js';
import type { LeaseId } from '../index.js';
import { UsageError } from './exit-code.js';

export function parseWholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) {
    throw new InvalidArgumentError('Expected a whole number, 0 or more.');
  }
  return value;
}

export function parsePositiveNumber(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return parseWholeNumber(text);
  throw new InvalidArgumentError('Expected a whole number, 1 or more.');
}

/** Parses a signed decimal number of 64 bits. It refuses 0, which stands for no lease. */
export function parseLeaseId(text: string): LeaseId {
  const id = /^-?\d{1,19}$/.test(text) ? BigInt(text) : 0n;
  if (id !== 0n && id === BigInt.asIntN(64, id)) return int64Of(id);
  throw new InvalidArgumentError('Expected a lease id: a whole number of 64 bits, and not 0.');
}

/** Parses a time such as `500ms` or `5s`, and returns milliseconds. */
export function parseDurationMs(text: string): number {
  const [, count = '0', unit] = /^(\d{1,9})(ms|s)$/.exec(text) ?? [];
  const ms = Number(count) * (unit === 's' ? 1_000 : 1);
  if (ms > 0) return ms;
  throw new InvalidArgumentError('Expected a time such as 500ms or 5s.');
}

const SECONDS_PER_UNIT: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600, d: 86_400 };

/** Parses a time such as `30s` or `7d`, and returns seconds. A number without a unit counts as seconds. */
export function parseSeconds(text: string): number {
  const [, count = '0', unit = 's'] = /^(\d{1,10})([smhd])?$/.exec(text) ?? [];
  const seconds = Number(count) * (SECONDS_PER_UNIT[unit] ?? 1);
  if (seconds > 0) return seconds;
  throw new InvalidArgumentError(
    'Expected a time of at least a second, such as 30s, 5m, 1h or 7d.',
  );
}

/** Parses a key's time to live, such as `500ms`, `2.5s` or `7d`, and returns seconds, which are the default unit. */
export function parseKeyTtl(text: string): number {
  const [, count = '0', unit = 's'] = /^(\d{1,10}(?:\.\d+)?)(ms|[smhd])?$/.exec(text) ?? [];
  const seconds =
    unit === 'ms' ? Number(count) / 1_000 : Number(count) * (SECONDS_PER_UNIT[unit] ?? 1);
  if (seconds > 0) return seconds;
  throw new InvalidArgumentError('Expected a time above 0, such as 500ms, 30s, 5m, 1.5h or 7d.');
}

/** Parses an argument of a command with one of these functions. Throws a UsageError. */
export function parseArgument<Value>(parse: (text: string) => Value, argument: string): Value {
  try {
    return parse(argument);
  } catch (error) {
    throw new UsageError(`"${argument}": ${(error as Error).message}`);
  }
}

/**
 * Parses the values of options that several commands have: numbers, lease ids and times. Each function throws
 * commander's InvalidArgumentError, which commander prints together with the name of the option.
 */
import { InvalidArgumentError } from 'commander';
import { int64Of } from '#core/protobuf/index.js';
import { durationToMs } from '#core/text/duration.js';
import type { LeaseId } from '#library/index.js';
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

/** Parses a duration that has a unit, and returns milliseconds. */
export function parseDurationMs(text: string): number {
  const ms = durationToMs(text) ?? 0;
  if (ms > 0) return ms;
  throw new InvalidArgumentError('Expected a time above 0 with a unit, such as 500ms, 30s or 10m.');
}

/** Parses a duration, and returns seconds, which are the default unit. */
export function parseSeconds(text: string): number {
  const ms = durationToMs(text, 's') ?? 0;
  if (ms > 0) return ms / 1_000;
  throw new InvalidArgumentError('Expected a time above 0, such as 500ms, 30s, 5m, 1.5h or 7d.');
}

/** Like `parseSeconds`, for the time to live of a lease, which has no fraction. */
export function parseWholeSeconds(text: string): number {
  const seconds = (durationToMs(text, 's') ?? 0) / 1_000;
  if (seconds > 0 && Number.isSafeInteger(seconds)) return seconds;
  throw new InvalidArgumentError('Expected 1 or more whole seconds, such as 30s, 5m, 1.5h or 7d.');
}

/** Parses an argument of a command with one of these functions. Throws a UsageError. */
export function parseArgument<Value>(parse: (text: string) => Value, argument: string): Value {
  try {
    return parse(argument);
  } catch (error) {
    throw new UsageError(`"${argument}": ${(error as Error).message}`);
  }
}

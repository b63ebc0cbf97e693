/**
 * Implements `Pair` and `Change` of `types.ts`. They are classes, so that they print and convert to JSON as text.
 * They do not print their JSON: it has `value: 'on'`, so a reader would write `pair.value === 'on'`, which is false.
 */
import { isUtf8 } from 'node:buffer';
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import type { KeyValue } from '#proto/generated/messages.js';
import type { Change, LeaseId, Pair } from './types.js';
import { bytesJson, describeKey, UTF8 } from './utf8.js';

const INSPECT = Symbol.for('nodejs.util.inspect.custom');

/** Text would lose bytes that are not UTF-8, so these print as the field that has the bytes. */
const printedKey = (key: Buffer) => (isUtf8(key) ? { keyText: key.toString() } : { key });
const printedValue = (value: Buffer) => (isUtf8(value) ? { text: value.toString() } : { value });

/** A pair owns copies of its bytes, so that the message that contained them can be freed. */
class DecodedPair implements Pair {
  constructor(
    readonly key: Buffer,
    readonly value: Buffer,
    readonly createRevision: number,
    readonly modRevision: number,
    readonly version: number,
    readonly lease: LeaseId,
  ) {}

  get keyText(): string {
    return this.key.toString();
  }

  get text(): string {
    return this.value.toString();
  }

  get expiresAt(): Date | null {
    return isDeadline(this.lease) ? new Date(deadlineOf(this.lease)) : null;
  }

  json(): unknown {
    try {
      return JSON.parse(UTF8.decode(this.value));
    } catch {
      // The parser's error quotes the value, and `console.error` would print it as the cause.
      throw new SyntaxError(`the value of ${describeKey(this.key)} is not valid JSON`);
    }
  }

  toString(): string {
    return this.value.toString();
  }

  toJSON(): object {
    const { key, value, createRevision, modRevision, version, lease, expiresAt } = this;
    const id = typeof lease === 'bigint' ? String(lease) : lease;
    const keyAndValue = { ...bytesJson('key', key), ...bytesJson('value', value) };
    return {
      ...keyAndValue,
      createRevision,
      modRevision,
      version,
      lease: id,
      ...(expiresAt && { expiresAt }),
    };
  }

  [INSPECT](): object {
    const { key, value, createRevision, modRevision, version, lease, expiresAt } = this;
    return {
      ...printedKey(key),
      ...printedValue(value),
      createRevision,
      modRevision,
      version,
      lease,
      ...(expiresAt && { expiresAt }),
    };
  }
}

class KeyChange<Kind extends Change['kind']> {
  constructor(
    readonly kind: Kind,
    readonly key: Buffer,
    readonly revision: number,
    readonly previous: Pair | null,
  ) {}

  get keyText(): string {
    return this.key.toString();
  }

  toString(): string {
    return `${this.kind} ${this.key.toString()}`;
  }

  toJSON(): object {
    const { kind, key, revision, previous } = this;
    return { kind, ...bytesJson('key', key), revision, previous };
  }

  [INSPECT](): object {
    const { kind, key, revision, previous } = this;
    return { kind, ...printedKey(key), revision, previous };
  }
}

class PutChange extends KeyChange<'put'> {
  constructor(
    readonly pair: Pair,
    previous: Pair | null,
  ) {
    super('put', pair.key, pair.modRevision, previous);
  }

  get text(): string {
    return this.pair.text;
  }

  override toJSON(): object {
    return { ...super.toJSON(), pair: this.pair };
  }

  override [INSPECT](): object {
    const { kind, key, revision, previous, pair } = this;
    // A change has no field `value`. Only its pair shows a binary value.
    const text = isUtf8(pair.value) && { text: pair.text };
    return { kind, ...printedKey(key), ...text, revision, previous, pair };
  }
}

export function toPutChange(pair: Pair, previous: Pair | null): Change {
  return new PutChange(pair, previous);
}

export function toDeleteChange(key: Buffer, revision: number, previous: Pair | null): Change {
  return new KeyChange('delete', key, revision, previous);
}

export function withKey(pair: Pair, key: Buffer): Pair {
  const { value, createRevision, modRevision, version, lease } = pair;
  return new DecodedPair(key, value, createRevision, modRevision, version, lease);
}

export function toPair(pair: KeyValue<Uint8Array>): Pair {
  const { createRevision, modRevision, version, lease } = pair;
  const key = Buffer.from(pair.key);
  const value = Buffer.from(pair.value);
  return new DecodedPair(key, value, createRevision, modRevision, version, lease);
}

/** Returns a copy that looks like a permanent key. */
export function withoutLease({ key, value, createRevision, modRevision, version }: Pair): Pair {
  return new DecodedPair(key, value, createRevision, modRevision, version, 0);
}

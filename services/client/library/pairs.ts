/** Implements `Pair` and `Change` of `types.ts`. They are classes, so that they print and convert to JSON as text. */
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import type { KeyValue } from '#proto/generated/messages.js';
import type { Change, LeaseId, Pair } from './types.js';
import { bytesJson, describeKey, UTF8 } from './utf8.js';

const INSPECT = Symbol.for('nodejs.util.inspect.custom');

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
    } catch (error) {
      throw new SyntaxError(`the value of ${describeKey(this.key)} is not valid JSON`, {
        cause: error,
      });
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
    return this.toJSON();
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
    return this.toJSON();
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

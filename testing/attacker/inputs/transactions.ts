/** Valid transactions within the rights of one user. The kinds of steps and their options come from the descriptors. */
import protobuf from 'protobufjs';
import type { Random } from '#simulator/cluster/random.js';
import { fieldOf } from './schema.js';

const PREFIX = 'app/many/';
const KEYS = 4_096;
/** Near the limit for the fields of a request. */
const NARROW_STEPS = 12_000;
const WIDE_STEPS = 128;
/** Three levels of lists of this length are within MAX_TXN_OPS. */
const LIST_LENGTH = 32;

export const OWN_KEYS = { key: Buffer.from(PREFIX), range_end: Buffer.from(`${PREFIX}~`) };

/** A TxnRequest, with a description for the report. */
export interface Transaction {
  readonly name: string;
  readonly request: object;
}

const keyOf = (name: string): Buffer => Buffer.from(PREFIX + name);
const many = (length: number, make: (at: number) => object): object[] =>
  Array.from({ length }, (_, at) => make(at));

function nested(steps: readonly object[]): object {
  if (steps.length <= LIST_LENGTH) return { success: steps };
  const part = (at: number) => steps.slice(at * LIST_LENGTH, (at + 1) * LIST_LENGTH);
  return nested(
    many(Math.ceil(steps.length / LIST_LENGTH), (at) => ({ request_txn: nested(part(at)) })),
  );
}

/**
 * A transaction without a put or a delete in any branch would be a read, which is not in the log and has no request id.
 */
function writeOf(steps: readonly object[]): object {
  return { ...nested(steps), failure: [{ request_put: { key: OWN_KEYS.key } }] };
}

export class Transactions {
  readonly #random: Random;
  /** The compare, and each operation that has a key. */
  readonly #kinds: readonly protobuf.Field[];

  /** `txn`: the type TxnRequest. */
  constructor(random: Random, txn: protobuf.Type) {
    const operations = typeOf(fieldOf(txn, 'success')).fieldsArray;
    this.#random = random;
    this.#kinds = [fieldOf(txn, 'compare'), ...operations].filter(
      (kind) => 'key' in typeOf(kind).fields,
    );
  }

  /** A few steps on a few keys, so that they see the changes of each other. */
  small(): Transaction {
    const random = this.#random;
    const steps = many(random.integer(1, 6), () => {
      const first = random.below(6);
      return this.#step(random.pick(this.#kinds), 0.3)(`s${first}`, `s${first + random.below(4)}~`);
    });
    return { name: 'a small transaction', request: writeOf(steps) };
  }

  /**
   * For each pair of kinds: very many steps on one key each, and then many steps on all keys.
   * Before them, and after each one that deletes the keys, a transaction puts them.
   */
  *large(): Iterable<Transaction> {
    const puts = many(KEYS, (at) => ({ request_put: { key: keyOf(`k${at}`) } }));
    let hasKeys = false;
    for (const wide of this.#kinds) {
      for (const narrow of this.#kinds) {
        if (!hasKeys) yield { name: `${KEYS} puts`, request: nested(puts) };
        const [onOne, onAll] = [this.#step(narrow, 0), this.#step(wide, 0.2)];
        const steps = [
          ...many(NARROW_STEPS, (at) => onOne(`a${at}`, `a${at}.`)),
          ...many(WIDE_STEPS, (at) => onAll(`j${at}`, 'l')),
        ];
        const name = `${NARROW_STEPS} narrow ${narrow.name} and ${WIDE_STEPS} wide ${wide.name}`;
        yield { name, request: writeOf(steps) };
        hasKeys = !wide.name.includes('delete');
      }
    }
  }

  /** Returns a maker of steps that differ only in their keys. `density`: the chance that a flag or an enum is set. */
  #step(kind: protobuf.Field, density: number): (key: string, end: string) => object {
    const options: Record<string, unknown> = {};
    for (const { name, type, resolvedType } of typeOf(kind).fieldsArray) {
      if (!this.#random.chance(density)) continue;
      if (type === 'bool') options[name] = true;
      else if (resolvedType instanceof protobuf.Enum)
        options[name] = this.#random.pick(Object.values(resolvedType.values));
    }
    return (key, end) => {
      const step = { ...options, key: keyOf(key), range_end: keyOf(end) };
      return kind.repeated ? { request_txn: { [kind.name]: [step] } } : { [kind.name]: step };
    };
  }
}

const typeOf = (field: protobuf.Field): protobuf.Type => field.resolvedType as protobuf.Type;

/** Random changes of bytes, texts and JSON. The mutators of bytes and of protobuf are those of the attacker. */
import fc, { type Arbitrary } from 'fast-check';
import { Random } from '#simulator/cluster/random.js';
import { joined, mutateBytes, shuffleSome } from '../../attacker/inputs/bytes.js';
import { hostileText, TOKENS } from '../../attacker/inputs/hostile.js';
import { mutateWire } from '../../attacker/inputs/mutations.js';

export type Change<Value> = (value: Value) => Value;

/** Like `fc.oneof`. Each choice has a weight. */
export function weighted<Value>(...choices: [number, Arbitrary<Value>][]): Arbitrary<Value> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

export function changed<Value>(
  values: Arbitrary<Value>,
  changes: Arbitrary<Change<Value>>,
): Arbitrary<Value> {
  return fc.tuple(values, changes).map(([value, change]) => change(value));
}

/** One to three changes, one after the other. */
export function several<Value>(changes: Arbitrary<Change<Value>>): Arbitrary<Change<Value>> {
  const lists = fc.array(changes, { minLength: 1, maxLength: 3 });
  return lists.map((list) => (value) => list.reduce((each, change) => change(each), value));
}

/** A position in a list or a text, modulo its length. */
export const places = fc.nat(1 << 20);

const seeded = <Value>(mutate: (random: Random, value: Value) => Value): Arbitrary<Change<Value>> =>
  fc.nat().map((seed) => (value) => mutate(new Random(seed), value));

export const hostileTexts = fc.nat().map((seed) => hostileText(new Random(seed)));

export const byteChanges = seeded(mutateBytes);

/** Duplicates, drops, swaps or moves an item. */
export const orderChanges = <Item>() => seeded<readonly Item[]>(shuffleSome);

/** Joins the beginning of one input with the end of another. */
export function splices(others: Arbitrary<Uint8Array>): Arbitrary<Change<Uint8Array>> {
  return fc.tuple(others, places, places).map(([other, until, from]) => (bytes) => {
    const start = bytes.subarray(0, until % (bytes.length + 1));
    return joined(start, other.subarray(from % (other.length + 1)));
  });
}

/** Encoded protobuf messages. Few stay as they are. */
export function damagedMessages(messages: Arbitrary<Uint8Array>): Arbitrary<Uint8Array> {
  return weighted(
    [1, messages],
    [2, changed(messages, splices(messages))],
    [17, changed(messages, wireChanges)],
  );
}

export const wireChanges = seeded(mutateWire);

/** Replaces one match of the pattern, if there is any. */
function replacing(pattern: RegExp, changes: Arbitrary<Change<string>>): Arbitrary<Change<string>> {
  return fc.tuple(places, changes).map(([place, change]) => (text) => {
    const matches = [...text.matchAll(pattern)];
    const match = matches[place % matches.length];
    if (match === undefined) return text;
    const { 0: found, index } = match;
    return text.slice(0, index) + change(found) + text.slice(index + found.length);
  });
}

const always = (texts: Arbitrary<string>): Arbitrary<Change<string>> =>
  texts.map((text) => () => text);

const textChanges = fc
  .tuple(places, fc.nat(8), fc.oneof(fc.constant(''), hostileTexts))
  .map(([place, cut, inserted]): Change<string> => (text) => {
    const at = place % (text.length + 1);
    return text.slice(0, at) + inserted + text.slice(at + cut);
  });

const NUMBER = /(?<=[:[,])\d+/g;
const SCALAR = /(?<=[:[])(?:"(?:[^"\\]|\\.)*"|[\w.-]+)/g;
const INNERMOST = /\{[^{}]*\}|\[[^[\]]*\]/g;
const NAME = /"[\w-]+"(?=:)/g;
const MEMBER = /,"[\w-]+":(?:"(?:[^"\\]|\\.)*"|\w+)|(?<=\{)"[\w-]+":\w+,/g;

const quotedTexts = hostileTexts.map((text) => JSON.stringify(text));

/** The deepest ones take milliseconds to parse. */
const nestings = fc
  .tuple(
    fc.constantFrom(['[', ']'], ['{"a":', '}'], ['{"txn":{"then":[', ']}}']),
    weighted([50, fc.integer({ min: 1, max: 5 })], [1, fc.constantFrom(200, 3_000, 20_000)]),
  )
  .map(([[open, close], depth]): Change<string> => (value) => {
    return open.repeat(depth) + value + close.repeat(depth);
  });

const valueChanges = weighted(
  [3, always(fc.constantFrom(...TOKENS))],
  [2, always(quotedTexts)],
  [1, always(hostileTexts.map((text) => `"${text}"`))],
  [1, nestings],
);

const nameChanges = fc.oneof(
  always(quotedTexts),
  always(fc.constantFrom('"__proto__"', '"constructor"', '"key"', '"key64"', '"crc"')),
  fc.constant((name: string) => `${name.slice(0, -1)}64"`),
);

const neighbours = fc.constantFrom(-1, 1).map((step) => (text: string) => `${Number(text) + step}`);
const limits = always(fc.constantFrom(0, 2 ** 32, 2 ** 53 - 1).map(String));
const repeats = fc.constantFrom(0, 2).map((count) => (text: string) => text.repeat(count));

/** Changes of JSON, or of a part of it. Most keep it valid. */
export const jsonChanges = several(
  weighted(
    [6, replacing(SCALAR, valueChanges)],
    [2, replacing(INNERMOST, valueChanges)],
    [2, replacing(NUMBER, neighbours)],
    [2, replacing(NUMBER, limits)],
    [2, replacing(NAME, nameChanges)],
    [3, replacing(MEMBER, repeats)],
    [2, textChanges],
  ),
);

/** Changes of lines of JSON, and of their order. */
export const lineChanges = several(
  weighted(
    [1, orderChanges<string>()],
    [
      2,
      fc.tuple(places, jsonChanges).map(([place, change]) => (lines: readonly string[]) => {
        return lines.map((line, at) => (at === place % lines.length ? change(line) : line));
      }),
    ],
  ),
);

/**
 * General rules that make a plausible protobuf message hostile. No rule knows a particular message or field.
 * The hostile client applies them to messages with a schema (`mutate`), and the fuzzer to encoded messages
 * without one (`mutateWire`).
 */
import type protobuf from 'protobufjs';
import type { Random } from '#simulator/cluster/random.js';
import { mutateBytes, noise, shuffleSome } from './bytes.js';
import { hostileText, hostileWide } from './hostile.js';
import { FILLERS, LARGE_SIZES, LIMITS, ODD_STRINGS } from './dictionary.js';
import type { Generator } from './generator.js';
import {
  decodeUntyped,
  encode,
  fieldWith,
  isMessage,
  valueOf,
  WireType,
  withValues,
} from './message.js';
import type { Field, Message, Value } from './message.js';
import { cycleOf, isChoice, isNumber, isString, messageTypeOf } from './schema.js';

/** The message that a rule changes. */
interface Site {
  readonly random: Random;
  readonly generator: Pick<Generator, 'field' | 'extreme' | 'string'>;
  readonly message: Message;
  /** The types of the messages around it, the nearest first. */
  readonly outer: readonly protobuf.Type[];
}

/** Returns the new fields; null if the rule does not fit this message. */
type Rule = (site: Site) => readonly Field[] | null;

const SWEEP_DEPTH_MAX = 3;

/** Sets one field of those that `fits` accepts, whether the message has it already or not. */
function setting(
  fits: (field: protobuf.Field) => boolean,
  make: (site: Site, field: protobuf.Field) => Field,
): Rule {
  return (site) => {
    const candidates = site.message.type.fieldsArray.filter(fits);
    if (candidates.length === 0) return null;
    const field = site.random.pick(candidates);
    return [...site.message.fields.filter(({ number }) => number !== field.id), make(site, field)];
  };
}

const plausibleValue = setting(
  (field) => !isChoice(field),
  ({ generator }, field) => generator.field(field),
);

const extremeNumber = setting(isNumber, ({ generator }, field) =>
  fieldWith(field, generator.extreme()),
);

const oddString = setting(isString, ({ random, generator }, field) => {
  const start = random.chance(0.5) ? generator.string(field.name) : '';
  return fieldWith(field, Buffer.from(start + random.pick(ODD_STRINGS), 'latin1'));
});

const largeString = setting(isString, ({ random }, field) => {
  const size = Math.min(random.pick(LARGE_SIZES), random.pick(LARGE_SIZES));
  return fieldWith(field, Buffer.alloc(size, random.pick(FILLERS)));
});

/** Changes one of the fields that the message has. */
function changing(change: (site: Site, field: Field) => readonly Field[]): Rule {
  return (site) => {
    if (site.message.fields.length === 0) return null;
    const chosen = site.random.pick(site.message.fields);
    return site.message.fields.flatMap((field) => (field === chosen ? change(site, field) : field));
  };
}

const removedField = changing(() => []);

const repeatedField = changing(({ random }, field) => [
  { ...field, times: random.pick(random.chance(0.98) ? [2, 3, 128, 129] : [10_000, 1_000_000]) },
]);

const wrongWireType = changing(({ random }, field) => [{ ...field, wireType: random.below(8) }]);

/** Unlike `wrongWireType`, it adds a value that fits the new wire type. */
const retypedField = changing(({ random }, field) => [fieldOfAnyType(random, field.number)]);

const renumberedField = changing(({ random }, field) => [
  { ...field, number: random.pick([0, 1, 2, 3, 15, 16, 2_047, 2 ** 29 - 1, field.number + 1]) },
]);

/** Changes the value of a number, or the length that bytes claim to have. */
const extremeVarint = changing(({ generator }, field) => [
  { ...field, [typeof field.value === 'bigint' ? 'value' : 'length']: generator.extreme() },
]);

/** Replaces the value with a hostile one of the same wire type. */
const damagedValue = changing(({ random, generator }, field) => {
  const bytes = isMessage(field.value) ? encode(field.value, '') : field.value;
  if (!Buffer.isBuffer(bytes)) return [{ ...field, value: generator.extreme() }];
  if (random.chance(0.5)) return [{ ...field, value: Buffer.from(hostileText(random)) }];
  return [{ ...field, value: Buffer.from(mutateBytes(random, new Uint8Array(bytes))) }];
});

const shuffledFields: Rule = ({ random, message }) => shuffleSome(random, message.fields);

const insertedField: Rule = ({ random, message: { fields } }) => {
  const field = fieldOfAnyType(random, random.pick([0, 1, 2, 3, 4, 5, 7, 100]));
  return fields.toSpliced(random.below(fields.length + 1), 0, field);
};

function fieldOfAnyType(random: Random, number: number): Field {
  const wireType = random.pick([WireType.varint, WireType.len, random.below(8), random.below(6)]);
  const field = { name: '', number, wireType, value: Buffer.from(noise(random)) };
  if (wireType === WireType.len) return field;
  if (wireType === WireType.varint) return { ...field, value: hostileWide(random) };
  if (wireType !== WireType.i64 && wireType !== WireType.i32) return { ...field, length: null };
  const fixed = BigUint64Array.of(hostileWide(random)).buffer;
  return {
    ...field,
    value: Buffer.from(fixed, 0, wireType === WireType.i64 ? 8 : 4),
    length: null,
  };
}

/** Also a second member of a `oneof`, and a second value of a field that has only one. */
const furtherField: Rule = ({ random, generator, message: { type, fields } }) => {
  if (type.fieldsArray.length === 0) return null;
  return random.shuffle([...fields, generator.field(random.pick(type.fieldsArray))]);
};

const unknownField: Rule = ({ random, generator, message: { fields } }) => {
  const number = random.pick([0, random.integer(1, 32), 2_047, 2 ** 29 - 1, 2 ** 29 + 1]);
  const contents = random.pick<readonly Pick<Field, 'wireType' | 'value'>[]>([
    [{ wireType: WireType.varint, value: generator.extreme() }],
    [{ wireType: WireType.len, value: Buffer.from(generator.string(''), 'latin1') }],
    [{ wireType: random.below(8), value: null }],
    [
      { wireType: WireType.startGroup, value: null },
      { wireType: WireType.endGroup, value: null },
    ],
  ]);
  const added = contents.map(({ wireType, value }) => ({ name: '', number, wireType, value }));
  return fields.toSpliced(random.below(fields.length + 1), 0, ...added);
};

/**
 * Fields of an outer message in an inner one. Tags that some decoders take for the end of a message may surround them.
 */
const misplacedFields: Rule = ({ random, generator, message, outer }) => {
  const type = random.chance(0.7) ? outer[0] : outer.at(-1);
  if (type === undefined || type.fieldsArray.length === 0) return null;
  const scalars = type.fieldsArray.filter((field) => messageTypeOf(field) === null);
  const candidates = scalars.length > 0 && random.chance(0.7) ? scalars : type.fieldsArray;
  const misplaced = Array.from({ length: random.integer(1, 3) }, () =>
    generator.field(random.pick(candidates)),
  );
  const end = (): Field[] => {
    const [number, wireType] = random.chance(0.6) ? [0, 0] : [1, WireType.endGroup];
    return random.chance(0.7) ? [{ name: '', number, wireType, value: null }] : [];
  };
  return [...message.fields, ...end(), ...misplaced, ...end()];
};

/** Wraps a message of a recursive type in itself, many times. */
const deepNesting: Rule = ({ random, message }) => {
  const [first, ...others] = cycleOf(message.type) ?? [];
  if (first === undefined) return null;
  const wrap = (inner: Buffer, field: protobuf.Field): Buffer =>
    encode({ type: message.type, fields: [fieldWith(field, inner)] }, '');
  let content = others.reduceRight(wrap, encode(message, ''));
  for (
    let left = random.chance(0.95) ? random.pick([0, 2, 15, 63, 127]) : 3_000;
    left > 0;
    left -= 1
  ) {
    content = others.reduceRight(wrap, wrap(content, first));
  }
  const login = message.fields.filter(({ value }) => value === 'own-token');
  return [fieldWith(first, content), ...login];
};

const weighted = (weights: readonly (readonly [Rule, number])[]): Rule[] =>
  weights.flatMap(([rule, weight]) => Array<Rule>(weight).fill(rule));

/** Large inputs are rare, because they take long. */
const TYPED_RULES = weighted([
  [plausibleValue, 60],
  [extremeNumber, 90],
  [oddString, 30],
  [largeString, 1],
  [removedField, 18],
  [repeatedField, 12],
  [wrongWireType, 6],
  [furtherField, 18],
  [unknownField, 15],
  [misplacedFields, 42],
  [deepNesting, 6],
]);

/** The rules that need no schema, and keep the input small. */
const UNTYPED_RULES = weighted([
  [shuffledFields, 6],
  [damagedValue, 6],
  [extremeVarint, 3],
  [renumberedField, 2],
  [retypedField, 2],
  [insertedField, 2],
  [wrongWireType, 1],
  [unknownField, 1],
]);

/**
 * Applies one to three rules to an encoded message. Sometimes it changes single bytes instead, as it does if
 * they are no message.
 */
export function mutateWire(random: Random, bytes: Uint8Array): Uint8Array {
  let message = random.chance(0.15) ? null : decodeUntyped(Buffer.from(bytes));
  if (message === null) return mutateBytes(random, bytes);
  const generator: Site['generator'] = {
    field: ({ id }) => fieldOfAnyType(random, id),
    extreme: () => hostileWide(random),
    string: () => hostileText(random),
  };
  for (let left = random.integer(1, 3); left > 0; left -= 1)
    message = mutate(random, generator, message, UNTYPED_RULES);
  return new Uint8Array(encode(message, ''));
}

/** Applies one rule to the message, or to a message in it. */
export function mutate(
  random: Random,
  generator: Site['generator'],
  message: Message,
  rules = TYPED_RULES,
): Message {
  const sites = messagesIn(message, []);
  // An error in an envelope ends the whole stream, so the messages in its bytes are chosen more often.
  const enveloped = message.fields.flatMap(({ name, value }) =>
    isMessage(value) && message.type.fields[name]?.bytes === true
      ? messagesIn(value, [message.type])
      : [],
  );
  for (;;) {
    const site = random.pick(enveloped.length > 0 && random.chance(0.85) ? enveloped : sites);
    const fields = random.pick(rules)({
      random,
      generator,
      message: site.message,
      outer: site.outer,
    });
    if (fields === null) continue;
    if (site.message === message) return { type: message.type, fields };
    return withReplaced(message, site.message, { type: site.message.type, fields });
  }
}

function messagesIn(
  message: Message,
  outer: readonly protobuf.Type[],
): Pick<Site, 'message' | 'outer'>[] {
  const inner = message.fields.flatMap(({ value }) =>
    isMessage(value) ? messagesIn(value, [message.type, ...outer]) : [],
  );
  return [{ message, outer }, ...inner];
}

/** Replaces a value at any depth. It is found by its identity. */
export function withReplaced(
  message: Message,
  old: Message | Buffer,
  value: Message | Buffer,
): Message {
  const fields = message.fields.map((field) => {
    if (field.value === old) return { ...field, value };
    if (!isMessage(field.value)) return field;
    return { ...field, value: withReplaced(field.value, old, value) };
  });
  return { type: message.type, fields };
}

/**
 * The message with each limit in each of its numbers, one at a time. This includes the numbers of inner messages,
 * also of optional ones that are absent. It leaves out the numbers of an envelope, because an error there
 * ends the whole stream.
 */
export function withEachLimit(generator: Generator, message: Message, depth = 0): Message[] {
  const { type } = message;
  const isEnvelope = type.fieldsArray.some((field) => field.bytes && messageTypeOf(field) !== null);
  const valuesOf = (field: protobuf.Field): readonly Value[] => {
    const [present, inner] = [valueOf(message, field.name), messageTypeOf(field)];
    if (inner === null) return isNumber(field) && !isEnvelope ? LIMITS : [];
    if (depth >= SWEEP_DEPTH_MAX) return [];
    if (isMessage(present)) return withEachLimit(generator, present, depth + 1);
    if (isChoice(field)) return [];
    return inner.fieldsArray
      .filter(isNumber)
      .flatMap(({ name }) =>
        LIMITS.map((limit) => withValues(generator.complete(inner), { [name]: limit })),
      );
  };
  return type.fieldsArray.flatMap((field) =>
    valuesOf(field).map((value) => withValues(message, { [field.name]: value })),
  );
}

/** The message with each value of each of its enums, one at a time. */
export function withEachEnumValue(message: Message): Message[] {
  return message.type.fieldsArray.flatMap(({ name, resolvedType }) =>
    resolvedType !== null && 'valuesById' in resolvedType
      ? Object.values(resolvedType.values).map((to) => withValues(message, { [name]: BigInt(to) }))
      : [],
  );
}

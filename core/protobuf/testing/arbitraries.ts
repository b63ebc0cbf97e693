/** Random messages of any type, for fast-check. */
import fc from 'fast-check';
import { int64Of, type Field, type MessageType, type ScalarKind } from '../index.js';

type Scalars = Readonly<Record<ScalarKind, fc.Arbitrary<unknown>>>;

const anyByte = fc.nat(255).map((code) => String.fromCharCode(code));
const small = fc.nat(3);

const ANY_SCALARS: Scalars = {
  bytes: fc.string({ unit: anyByte, maxLength: 200 }),
  string: fc.string({ unit: 'grapheme' }).filter((text) => !text.startsWith('\ufeff')),
  bool: fc.boolean(),
  enum: fc.integer({ min: -1, max: 5 }),
  uint32: fc.nat(2 ** 32 - 1),
  int64: fc.oneof(small, fc.maxSafeInteger()),
  uint64: fc.oneof(small, fc.maxSafeNat()),
  id: fc.oneof(small, fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(int64Of)),
  unsignedId: fc.oneof(small, fc.bigInt(0n, 2n ** 64n - 1n).map(int64Of)),
};

/** Messages as `decode` returns them. `scalars` replaces the values of some kinds. */
export function anyMessage<Strings>(
  type: MessageType<Strings>,
  scalars: Partial<Scalars> = {},
  depth = 0,
): fc.Arbitrary<Strings> {
  const valueOf = ({ kind, type: inner }: Field): fc.Arbitrary<unknown> =>
    inner === null
      ? { ...ANY_SCALARS, ...scalars }[kind as ScalarKind]
      : anyMessage(inner(), scalars, depth + 1);
  const choicesOf = (fields: readonly Field[]): fc.Arbitrary<object> =>
    fc.oneof(
      ...fields.map((field) => {
        const value = field.isRepeated
          ? fc.array(valueOf(field), { maxLength: 3 })
          : valueOf(field);
        return value.map((each) => ({ [field.name]: each }));
      }),
      ...(fields.some(isOptional) ? [fc.constant({})] : []),
    );
  const groups = new Map<string, Field[]>();
  for (const field of type.fields.filter((each) => each.type === null || depth < 4)) {
    const group = field.oneof || field.name;
    groups.set(group, [...(groups.get(group) ?? []), field]);
  }
  return fc
    .tuple(...[...groups.values()].map(choicesOf))
    .map((parts) => Object.assign(type.create(''), ...parts) as Strings);
}

const isOptional = ({ oneof, type, isRepeated }: Field): boolean =>
  oneof !== '' || (type !== null && !isRepeated);

/** Mutations of protobuf messages that keep most of the message valid: fields, numbers and lengths. */
import type { Random } from '../../../simulator/cluster/random.js';
import { mutateBytes, noise, shuffleSome } from './bytes.js';
import { hostileText, hostileWide } from './hostile.js';

/** A parsed field. `inner` are its fields, if its bytes can be read as a message. */
interface Field {
  readonly number: number;
  readonly type: number;
  readonly number64: bigint;
  readonly data: Uint8Array;
  readonly inner: readonly Field[] | null;
  /** A false length to write instead of the real one. */
  readonly claimed: bigint | null;
}

const DEPTH_MAX = 6;
const MAX_SAFE = BigInt(Number.MAX_SAFE_INTEGER);

/** One to three changes. Bytes that are not a message are mutated as bytes. */
export function mutateWire(random: Random, message: Uint8Array): Uint8Array {
  if (random.chance(0.15)) return mutateBytes(random, message);
  let fields = read(message, 0);
  if (fields === null) return mutateBytes(random, message);
  for (let left = random.integer(1, 3); left > 0; left -= 1) fields = change(random, fields);
  return write(fields);
}

function change(random: Random, fields: readonly Field[]): Field[] {
  if (fields.length === 0) return [strange(random)];
  const at = random.below(fields.length);
  const field = fields[at] as Field;
  if (field.inner !== null && random.chance(0.7)) {
    return fields.with(at, { ...field, inner: change(random, field.inner) });
  }
  if (random.chance(0.3)) return shuffleSome(random, fields);
  return random.chance(0.15)
    ? fields.toSpliced(at, 0, strange(random))
    : fields.with(at, altered(random, field));
}

function altered(random: Random, field: Field): Field {
  switch (random.below(6)) {
    case 0:
      return {
        ...field,
        number: random.pick([0, 1, 2, 3, 15, 16, 2047, 536_870_911, field.number + 1]),
      };
    case 1:
      return { ...field, type: random.below(8) };
    case 2:
      if (field.type === 2) return { ...field, claimed: hostileWide(random) };
      return { ...field, number64: hostileWide(random) };
    case 3:
      return { ...field, inner: null, data: Buffer.from(hostileText(random), 'utf8') };
    case 4:
      return { ...field, inner: null, data: mutateBytes(random, content(field)) };
    default:
      return { ...field, number64: hostileWide(random) };
  }
}

function strange(random: Random): Field {
  const number = random.pick([0, 1, 2, 3, 4, 5, 7, 100]);
  const common = {
    number,
    type: random.pick([0, 0, 1, 2, 2, 3, 4, 5]),
    number64: hostileWide(random),
  };
  return { ...common, data: noise(random), inner: null, claimed: null };
}

const content = ({ inner, data }: Field): Uint8Array => (inner === null ? data : write(inner));

function write(fields: readonly Field[]): Uint8Array {
  const bytes: number[] = [];
  for (const field of fields) writeField(field, bytes);
  return Uint8Array.from(bytes);
}

function writeField(field: Field, to: number[]): void {
  writeVarint(field.number * 8 + field.type, to);
  switch (field.type) {
    case 0:
      writeVarint(field.number64, to);
      return;
    case 1:
      writeFixed(field.number64, 8, to);
      return;
    case 2: {
      const data = content(field);
      writeVarint(field.claimed ?? data.length, to);
      writeBytes(data, to);
      return;
    }
    case 5:
      writeFixed(field.number64, 4, to);
      return;
    default:
      writeBytes(field.data, to);
  }
}

function writeBytes(bytes: Uint8Array, to: number[]): void {
  for (const byte of bytes) to.push(byte);
}

/** Most values are small, and numbers are much faster than bigints. */
function writeVarint(value: bigint | number, to: number[]): void {
  let rest = value;
  if (typeof rest === 'bigint') {
    for (; rest > MAX_SAFE; rest >>= 7n) to.push(Number(rest & 127n) | 128);
    rest = Number(rest);
  }
  for (; rest >= 128; rest = Math.floor(rest / 128)) to.push((rest % 128) | 128);
  to.push(rest);
}

function writeFixed(value: bigint, size: number, to: number[]): void {
  for (let at = 0; at < size; at += 1) to.push(Number((value >> BigInt(8 * at)) & 255n));
}

/** Null: the bytes are not a message. */
function read(bytes: Uint8Array, depth: number): Field[] | null {
  const fields: Field[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = readVarint(bytes, at);
    if (tag === null || tag.value >= 2 ** 32 || tag.value < 8) return null;
    const tagged = Number(tag.value);
    const [number, type] = [Math.floor(tagged / 8), tagged % 8];
    const found = readBody(bytes, tag.end, type, depth);
    if (found === null) return null;
    fields.push({ number, type, ...found.body, claimed: null });
    at = found.end;
  }
  return fields;
}

type Body = Pick<Field, 'number64' | 'data' | 'inner'>;
const NOTHING: Body = { number64: 0n, data: new Uint8Array(0), inner: null };

function readBody(
  bytes: Uint8Array,
  at: number,
  type: number,
  depth: number,
): { readonly body: Body; readonly end: number } | null {
  if (type === 1 || type === 5) {
    const end = at + (type === 1 ? 8 : 4);
    return end > bytes.length ? null : { body: { ...NOTHING, number64: 0n }, end };
  }
  const first = readVarint(bytes, at);
  if (first === null || (type !== 0 && type !== 2)) return null;
  if (type === 0) return { body: { ...NOTHING, number64: BigInt(first.value) }, end: first.end };
  const end = first.end + Number(first.value);
  if (end > bytes.length) return null;
  const data = bytes.slice(first.end, end);
  const inner = depth < DEPTH_MAX && data.length > 1 ? read(data, depth + 1) : null;
  return { body: { ...NOTHING, data, inner }, end };
}

function readVarint(
  bytes: Uint8Array,
  from: number,
): { readonly value: bigint | number; readonly end: number } | null {
  let value: bigint | number = 0;
  for (let at = from; at < Math.min(bytes.length, from + 10); at += 1) {
    const byte = bytes[at] ?? 0;
    const place = 7 * (at - from);
    // Below 2^49 the value fits into a number.
    if (place < 49) value = Number(value) + (byte & 127) * 2 ** place;
    else value = BigInt(value) | (BigInt(byte & 127) << BigInt(place));
    if (byte < 128) return { value, end: at + 1 };
  }
  return null;
}

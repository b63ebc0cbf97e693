/**
 * A message between nodes (peer.proto, PeerMessage), as a list of fields: field 1 is at position 0. The generated codec needs
 * objects of its own, and one more copy of the bytes. services/node/process/peers/peer-codec.test.ts compares the two.
 */
import { NO_BYTES } from '../../../core/session/frames.js';
import {
  fieldBytes,
  MalformedMessage,
  numberBytes,
  UINT32_MAX,
  varintBytes,
  WireReader,
  writeData,
  writeNumber,
  writeVarint,
} from '../transport/wire.js';

/** At most 15 fields. A field with its default value may be missing. */
export type Fields = readonly (number | boolean | Uint8Array | undefined)[];

export interface Envelope {
  term: number;
  /** The number of its field in `oneof kind`; 0: it has none that this release knows. */
  kind: number;
  fields: Fields;
}

const VARINT = 0;
const LENGTH_DELIMITED = 2;
const TERM = 0x08;
const KIND_MIN = 2;
const KIND_MAX = 18;
const FIELDS_MAX = 15;

function sizeOf(fields: Fields): number {
  let size = 0;
  for (const field of fields) {
    size += typeof field === 'object' ? fieldBytes(field.length) : numberBytes(Number(field ?? 0));
  }
  return size;
}

/** Its encoded size. */
export function envelopeBytes({ term, kind, fields }: Envelope): number {
  const size = sizeOf(fields);
  return numberBytes(term) + varintBytes(8 * kind) + varintBytes(size) + size;
}

export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const bytes = new Uint8Array(envelopeBytes(envelope));
  writeEnvelope(bytes, 0, envelope);
  return bytes;
}

/** Returns the position after it. */
export function writeEnvelope(
  bytes: Uint8Array,
  start: number,
  { term, kind, fields }: Envelope,
): number {
  let at = writeNumber(bytes, start, TERM, term);
  at = writeVarint(bytes, at, 8 * kind + LENGTH_DELIMITED);
  at = writeVarint(bytes, at, sizeOf(fields));
  let number = 0;
  for (const field of fields) {
    number += 1;
    at =
      typeof field === 'object'
        ? writeData(bytes, at, 8 * number + LENGTH_DELIMITED, field)
        : writeNumber(bytes, at, 8 * number + VARINT, Number(field ?? 0));
  }
  return at;
}

/** Throws MalformedMessage. Bytes in the result are views of `bytes`. */
export function decodeEnvelope(bytes: Uint8Array): Envelope {
  const reader = new WireReader(bytes);
  const envelope: Envelope = { term: 0, kind: 0, fields: [] };
  while (reader.position < reader.length) {
    const tag = reader.narrow(UINT32_MAX);
    const kind = tag >>> 3;
    if (tag === TERM) envelope.term = reader.varint();
    else if ((tag & 7) !== LENGTH_DELIMITED || kind < KIND_MIN || kind > KIND_MAX) reader.skip(tag);
    else {
      envelope.kind = kind;
      envelope.fields = readFields(reader, reader.end());
    }
  }
  return envelope;
}

function readFields(reader: WireReader, end: number): Fields {
  const fields: Fields[number][] = [];
  while (reader.position < end) {
    const tag = reader.narrow(UINT32_MAX);
    const number = tag >>> 3;
    if (number < 1 || number > FIELDS_MAX) reader.skip(tag);
    else if ((tag & 7) === VARINT) fields[number - 1] = reader.varint();
    else if ((tag & 7) === LENGTH_DELIMITED) fields[number - 1] = reader.data();
    else reader.skip(tag);
  }
  reader.leave(end);
  return fields;
}

// Each of these takes one field, and throws MalformedMessage if it has another type.

export function numberOf(field: Fields[number] = 0): number {
  if (typeof field !== 'number') throw new MalformedMessage('it has bytes instead of a number');
  return field;
}

export const flagOf = (field: Fields[number]): boolean => numberOf(field) !== 0;

export function bytesOf(field: Fields[number] = NO_BYTES): Uint8Array {
  if (typeof field !== 'object') throw new MalformedMessage('it has a number instead of bytes');
  return field;
}

/** For `repeated uint32`, or for wider numbers up to `max`. */
export function numbersOf(field: Fields[number], max = UINT32_MAX): number[] {
  const reader = new WireReader(bytesOf(field));
  const numbers: number[] = [];
  while (reader.position < reader.length) numbers.push(reader.narrow(max));
  return numbers;
}

/** The reverse of `numbersOf`. */
export function packed(numbers: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(numbers.reduce((size, each) => size + varintBytes(each), 0));
  numbers.reduce((at, each) => writeVarint(bytes, at, each), 0);
  return bytes;
}

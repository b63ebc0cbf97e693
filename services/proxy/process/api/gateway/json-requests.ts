/**
 * Converts the JSON of a gateway request to Protocol Buffers, as strictly as etcd's gateway.
 * As in etcd, unknown fields and unknown names in enums are ignored, except in a comparison.
 * Source: "ProtoJSON Format" in the documentation of Protocol Buffers.
 *
 * This module has its own parser, because `JSON.parse` would round numbers above 2^53, hide repeated names, and build
 * millions of objects from a hostile text.
 */
import { isUtf8 } from 'node:buffer';
import { encode, type Field, type MessageType } from '#core/protobuf/index.js';
import { DEPTH_MAX, TooComplex } from '#core/admission/message-cost.js';

/** The text is not a message of the wanted type. The error never quotes a value, which may be a secret. */
export class InvalidJson extends Error {
  override readonly name = 'InvalidJson';
}

/**
 * Encodes one request. `text` has one character for each byte. As in etcd, what follows the object is ignored. Throws
 * InvalidJson or TooComplex.
 */
export function encodeJson(type: MessageType, text: string): Uint8Array {
  const tokens = new Tokenizer(text);
  return encode(type, tokens.peek() === '' ? {} : readMessage(type, tokens));
}

/** Parsing blocks the event loop, so the number of JSON values is limited. A Txn of 128 operations has about 1,000. */
const VALUES_MAX = 32_768;
/** A string that needs no decoding: printable ASCII without escapes. */
const PLAIN_STRING = /"[ !#-[\]-~]*"/y;
const SPACE = /[ \t\r\n]*/y;
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

class Tokenizer {
  readonly #text: string;
  #offset = 0;
  #depth = 0;
  #valueCount = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Returns the first character of the next token, or an empty string at the end. */
  peek(): string {
    SPACE.lastIndex = this.#offset;
    SPACE.test(this.#text);
    this.#offset = SPACE.lastIndex;
    return this.#text.charAt(this.#offset);
  }

  /** Reads an object. `readMember` must read one value. */
  object(readMember: (name: string) => void): void {
    this.#readItems('{', '}', () => {
      const name = this.string();
      this.#expect(':');
      readMember(name);
    });
  }

  /** Reads an array. `readItem` must read one value. */
  array(readItem: () => void): void {
    this.#readItems('[', ']', readItem);
  }

  string(): string {
    this.#expect('"');
    const start = this.#offset - 1;
    PLAIN_STRING.lastIndex = start;
    if (PLAIN_STRING.test(this.#text)) {
      this.#offset = PLAIN_STRING.lastIndex;
      return this.#text.slice(start + 1, this.#offset - 1);
    }
    do {
      this.#offset = this.#text.indexOf('"', this.#offset) + 1;
      if (this.#offset === 0) throw new InvalidJson('the JSON ends within a string');
    } while (this.#isEscaped(this.#offset - 1));
    const bytes = Buffer.from(this.#text.slice(start, this.#offset), 'latin1');
    if (!isUtf8(bytes)) throw this.#syntaxError('UTF-8');
    try {
      return JSON.parse(bytes.toString()) as string;
    } catch {
      throw this.#syntaxError('a valid string');
    }
  }

  /** Reads a number, `true`, `false` or `null`, and returns its text. */
  literal(): string {
    this.peek();
    LITERAL.lastIndex = this.#offset;
    const [literal] = LITERAL.exec(this.#text) ?? [];
    if (literal === undefined) throw this.#syntaxError('a value');
    this.#offset += literal.length;
    return literal;
  }

  skipValue(): void {
    const next = this.peek();
    if (next === '{') this.object(() => this.skipValue());
    else if (next === '[') this.array(() => this.skipValue());
    else if (next === '"') this.string();
    else this.literal();
  }

  #readItems(open: string, close: string, readItem: () => void): void {
    this.#expect(open);
    // One level of nested messages can take two levels of JSON: an array and an object.
    if (++this.#depth > 2 * DEPTH_MAX) throw new TooComplex();
    for (let isFirst = true; this.peek() !== close; isFirst = false) {
      if (!isFirst) this.#expect(',');
      if (++this.#valueCount > VALUES_MAX) throw new TooComplex(`${VALUES_MAX} values`);
      readItem();
    }
    this.#offset += 1;
    this.#depth -= 1;
  }

  #isEscaped(offset: number): boolean {
    let before = offset;
    while (this.#text[before - 1] === '\\') before -= 1;
    return (offset - before) % 2 === 1;
  }

  #expect(character: string): void {
    if (this.peek() !== character) throw this.#syntaxError(character);
    this.#offset += 1;
  }

  #syntaxError(expected: string): InvalidJson {
    return new InvalidJson(`invalid JSON: expected ${expected} at byte ${this.#offset}`);
  }
}

/** A value that does not fit the type of its field. The request is refused. */
const INVALID = Symbol('invalid');
/** A name that the field's enum does not have. The value is ignored, except in `GUARD_FIELDS`. */
const UNKNOWN_NAME = Symbol('unknown name');

type Scalar = string | boolean | number | bigint | Buffer;

/** Reads a JSON object into the form that `encode` takes. */
function readMessage(type: MessageType, tokens: Tokenizer): object {
  const message: Record<string, unknown> = {};
  const seen = new Set<string>();
  const rejectDuplicate = (name: string): void => {
    if (seen.has(name)) throw new InvalidJson(`${name} is given more than once`);
    seen.add(name);
  };

  tokens.object((name) => {
    // A field may be named as in the .proto file, or in lowerCamelCase.
    const field = type.fields.find(
      (candidate) => candidate.protoName === name || candidate.name === name,
    );
    if (field !== undefined) rejectDuplicate(field.protoName);

    // `null` is the only value that begins with this letter. `null` means that the field is not set.
    if (field === undefined || tokens.peek() === 'n') {
      tokens.skipValue();
      return;
    }

    if (field.oneof !== '') rejectDuplicate(field.oneof);
    const value = field.isRepeated ? readList(field, tokens) : readValue(field, tokens);
    if (value !== UNKNOWN_NAME) message[field.name] = value;
  });
  return message;
}

function readList(field: Field, tokens: Tokenizer): unknown[] {
  const list: unknown[] = [];
  tokens.array(() => list.push(readValue(field, tokens)));
  return list.filter((value) => value !== UNKNOWN_NAME);
}

/** The type in the .proto file, for the kinds of fields that our codec names differently. */
const PROTO_TYPES: Partial<Record<Field['kind'], string>> = { id: 'int64', unsignedId: 'uint64' };

/** The enums of `Compare`. With their defaults instead of a misspelt name, a transaction would have another guard. */
const GUARD_FIELDS = ['result', 'target'];

/** Reads the value of a field, or one item of a repeated field. Throws InvalidJson if the value does not fit. */
function readValue(field: Field, tokens: Tokenizer): object | Scalar | typeof UNKNOWN_NAME {
  if (field.type !== null) return readMessage(field.type(), tokens);

  const type = PROTO_TYPES[field.kind] ?? field.kind;
  const value = readScalar(type, field.values, tokens);
  const isMisspeltGuard = value === UNKNOWN_NAME && GUARD_FIELDS.includes(field.protoName);
  if (value === INVALID || isMisspeltGuard)
    throw new InvalidJson(`invalid value for ${type} field ${field.protoName}`);
  return value;
}

/** `enumValues` is null unless the field is an enum. */
function readScalar(
  type: string,
  enumValues: Field['values'],
  tokens: Tokenizer,
): Scalar | typeof INVALID | typeof UNKNOWN_NAME {
  const next = tokens.peek();
  if (next === '{' || next === '[') return INVALID;
  const isQuoted = next === '"';
  const text = isQuoted ? tokens.string() : tokens.literal();

  // The value of an enum is a number or a name.
  if (enumValues !== null) {
    if (!isQuoted) return parseInteger(text, 'int32') ?? INVALID;
    const named = Object.hasOwn(enumValues, text) ? enumValues[text] : undefined;
    return named ?? UNKNOWN_NAME;
  }

  switch (type) {
    case 'bytes':
      return isQuoted ? (parseBase64(text) ?? INVALID) : INVALID;
    case 'string':
      return isQuoted && !/\p{Surrogate}/u.test(text) ? text : INVALID;
    case 'bool':
      return !isQuoted && ['true', 'false'].includes(text) ? text === 'true' : INVALID;
    default:
      // An integer may have quotes or not.
      return parseInteger(text, type) ?? INVALID;
  }
}

/**
 * Decodes base64 with either alphabet of RFC 4648, with or without padding. Line breaks are skipped, but count toward
 * the length that decides whether padding is expected. Returns null for an invalid text.
 */
function parseBase64(text: string): Buffer | null {
  const data = text.replace(/[\r\n]/g, '');
  const alphabet = /[-_]/.test(data) ? /^[-\w]*={0,2}$/ : /^[+/A-Za-z0-9]*={0,2}$/;
  const expectsPadding = text.length % 4 === 0;
  // Four characters are three bytes. A last group of one character has no whole byte.
  const rest = data.length % 4;
  const hasRightLength = expectsPadding ? rest === 0 : rest !== 1 && !data.endsWith('=');
  return hasRightLength && alphabet.test(data) ? Buffer.from(data, 'base64') : null;
}

const INTEGER_TYPE = /^(u?)int(32|64)$/;
const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;
/** Longer texts are refused, because the time for a BigInt grows quickly with its length. */
const NUMBER_LENGTH_MAX = 100;

/** Parses a JSON number such as `1.0` or `1e3`. Returns null unless it is exactly an integer of this type. */
function parseInteger(text: string, type: string): bigint | null {
  const [, unsigned, bits] = INTEGER_TYPE.exec(type) ?? [];
  if (bits === undefined) throw new TypeError(`the gateway can't read fields of type ${type}`);

  const parts = text.length > NUMBER_LENGTH_MAX ? null : NUMBER.exec(text);
  if (parts === null) return null;
  const [, sign = '', integerPart = '', fraction = '', exponent = '0'] = parts;
  const digits = BigInt(sign + integerPart + fraction);
  if (digits === 0n) return 0n;

  const shift = Number(exponent) - fraction.length;
  if (Math.abs(shift) > NUMBER_LENGTH_MAX) return null;
  const scale = 10n ** BigInt(Math.abs(shift));
  if (shift < 0 && digits % scale !== 0n) return null;
  const value = shift < 0 ? digits / scale : digits * scale;

  const size = Number(bits);
  const truncated = unsigned === 'u' ? BigInt.asUintN(size, value) : BigInt.asIntN(size, value);
  return truncated === value ? value : null;
}

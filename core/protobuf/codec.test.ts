/** Compares the codec with the one that ts-proto generates, for every message of the API. */
import type { BinaryWriter } from '@bufbuild/protobuf/wire';
import fc from 'fast-check';
import * as auth from '#testing/generated/etcd/auth.js';
import * as election from '#testing/generated/etcd/election.js';
import * as kv from '#testing/generated/etcd/kv.js';
import * as lock from '#testing/generated/etcd/lock.js';
import * as rpc from '#testing/generated/etcd/rpc.js';
import * as storage from '#testing/generated/etcd/storage.js';
import * as messages from '#proto/generated/messages.js';
import * as extensions from '#testing/generated/relevo/v1/extensions.js';
import { decode, decodeViews, encode, splitFields, MalformedMessage } from './index.js';
import type { Field, MessageType } from './index.js';
import { anyMessage } from './testing/arbitraries.js';
import { upTo } from '#testing/jest/size.js';

const { Compare, LeaseGrantRequest, PutRequest, PutResponse, RangeRequest } = messages;
const { AuthUserGetRequest, RequestOp, TxnRequest, WatchCreateRequest } = messages;

type Properties = Record<string, unknown>;
interface Control {
  encode(message: Properties): BinaryWriter;
  decode(bytes: Uint8Array): Properties;
}

const CONTROLS: Properties = {
  ...auth,
  ...election,
  ...kv,
  ...lock,
  ...rpc,
  ...storage,
  ...extensions,
};
const TYPES = Object.entries(messages).filter(([, each]) => 'byNumber' in each) as [
  string,
  MessageType,
][];

/** The form of ts-proto: ids are texts, and a oneof is one property. */
function controlForm(type: MessageType, message: Properties): Properties {
  const form: Properties = {};
  for (const field of type.fields) {
    const value = message[field.name];
    if (value === undefined) continue;
    const converted = field.isRepeated
      ? (value as unknown[]).map((each) => controlValue(field, each))
      : controlValue(field, value);
    const oneof = field.oneof.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
    if (oneof === '') form[field.name] = converted;
    else form[oneof] = { $case: field.name, value: converted };
  }
  return form;
}

function controlValue({ kind, type }: Field, value: unknown): unknown {
  if (type !== null) return controlForm(type(), value as Properties);
  if (kind === 'bytes') return new Uint8Array(Buffer.from(value as string, 'latin1'));
  return kind === 'id' || kind === 'unsignedId' ? String(value) : value;
}

const bytes = (hex: string): Uint8Array =>
  new Uint8Array(Buffer.from(hex.replace(/ /g, ''), 'hex'));

test.each(TYPES)('%s: both codecs read what the other writes', (name, type) => {
  const control = CONTROLS[name] as Control;
  fc.assert(
    fc.property(anyMessage(type), (message) => {
      const form = controlForm(type, message as Properties);
      const theirs = control.encode(form).finish();
      expect(decode(type, theirs)).toEqual(message);
      const ours = encode(type, message as object);
      expect(control.decode(new Uint8Array(ours))).toEqual(form);
      expect(encode(type, decodeViews(type, theirs) as object)).toEqual(ours);
    }),
    { numRuns: upTo(15) },
  );
});

test('any bytes are a message or a MalformedMessage', () => {
  const valid = anyMessage(TxnRequest).map((txn) => encode(TxnRequest, txn));
  fc.assert(
    fc.property(valid, fc.nat(), fc.nat(255), fc.nat(), (message, place, byte, length) => {
      const damaged = message.slice(0, 1 + (length % (2 * message.length + 1)));
      damaged[place % damaged.length] = byte;
      try {
        const decoded = decode(TxnRequest, damaged);
        expect(decode(TxnRequest, encode(TxnRequest, decoded))).toEqual(decoded);
      } catch (error) {
        expect(error).toBeInstanceOf(MalformedMessage);
      }
    }),
    { numRuns: upTo(500) },
  );
});

test('ids keep all 64 bits, and other numbers are clamped', () => {
  const [max, min] = ['ffffffffffffffff7f', '80808080808080808001'];
  expect(decode(LeaseGrantRequest, bytes(`08 ${max} 10 ${max}`))).toEqual({
    TTL: Number.MAX_SAFE_INTEGER,
    ID: 2n ** 63n - 1n,
  });
  expect(decode(LeaseGrantRequest, bytes(`08 ${min} 10 ${min}`))).toEqual({
    TTL: Number.MIN_SAFE_INTEGER,
    ID: -(2n ** 63n),
  });
  expect(() => encode(LeaseGrantRequest, { ID: 2n ** 64n })).toThrow(RangeError);
  expect(() => encode(LeaseGrantRequest, { TTL: 0.5 })).toThrow(RangeError);
});

test('repeated fields are read as etcd reads them', () => {
  expect(decode(PutRequest, bytes('0a01 61 0a01 62')).key).toBe('b');
  const { header } = decode(PutResponse, bytes('0a02 0807 0a02 1809'));
  expect(header).toMatchObject({ clusterId: 7, revision: 9 });
  const step = decode(RequestOp, bytes('1203 0a0161 0a03 0a0162'));
  expect([step.requestPut, step.requestRange?.key]).toEqual([undefined, 'b']);
  expect(decode(WatchCreateRequest, bytes('2801 2a02 0001')).filters).toEqual([1, 0, 1]);
});

test('a field of a oneof is written even if it has its default value', () => {
  expect(decode(Compare, encode(Compare, { value: '' })).value).toBe('');
  expect(decode(Compare, encode(Compare, { version: 0 })).version).toBe(0);
});

test.each([
  ['a field with the number 0', '0000'],
  ['bytes where a number belongs', '1a00'],
  ['a number where bytes belong', '0801'],
  ['a field that is too long', '0a02 61'],
  ['a number without an end', '18 ffffffffffffffffffff01'],
  ['a group', 'fb01'],
])('%s is malformed', (_, hex) => {
  expect(() => decode(RangeRequest, bytes(hex))).toThrow(MalformedMessage);
});

test('an operation that comes twice, and a name that is not UTF-8, are malformed', () => {
  expect(() => decode(RequestOp, bytes('1203 0a0161 1203 120162'))).toThrow('comes twice');
  expect(() => decode(AuthUserGetRequest, bytes('0a02 61ff'))).toThrow('not UTF-8');
});

test('depth and parts are limited', () => {
  let deep = encode(TxnRequest, {});
  for (let level = 0; level < 5_000; level++) {
    deep = encode(TxnRequest, { success: [{ requestTxn: deep }] });
  }
  expect(() => decode(TxnRequest, deep)).toThrow(/levels/);
  const wide = bytes('0a00'.repeat(11));
  expect(decode(TxnRequest, wide, 44).compare).toHaveLength(11);
  expect(() => decode(TxnRequest, wide, 43)).toThrow(/too many parts/);
});

test.each([
  ['a field that comes again', '0a00'.repeat(3)],
  ['an unknown field', '7800'.repeat(3)],
  ['an element of a list', '2800'.repeat(3)],
  ['a number of a packed list', '2a020000'],
])('%s counts as a part', (_, hex) => {
  expect(() => decode(WatchCreateRequest, bytes(hex), 3)).not.toThrow();
  expect(() => decode(WatchCreateRequest, bytes(hex), 2)).toThrow(/too many parts/);
});

test('a message stays as it is while others of any size are encoded, also after an error', () => {
  const values = [0, 5, 8_000, 9_000, 3, 300_000, 100].map((size) => 'v'.repeat(size));
  const encoded = values.map((value) => {
    expect(() => encode(PutRequest, { lease: 0.5, prevKv: true })).toThrow();
    return encode(PutRequest, { key: 'k', value });
  });
  expect(encoded.map((each) => decode(PutRequest, each))).toEqual(
    values.map((value) => ({ ...decode(PutRequest, bytes('')), key: 'k', value })),
  );
});

test('a message is split into its fields', () => {
  expect(splitFields(bytes('0a0161 1807'))).toEqual([
    { number: 1, whole: bytes('0a0161'), content: bytes('61') },
    { number: 3, whole: bytes('1807'), content: bytes('07') },
  ]);
});

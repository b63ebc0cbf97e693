/** The tables of accepted and refused texts are the answers of etcd 3.7.4. */
import { ALL_METHODS } from '#core/api/methods.js';
import type { MessageType } from '#core/protobuf/index.js';
import { TooComplex } from '#core/admission/message-cost.js';
import { encodeJson, InvalidJson } from './json-requests.js';
import { referenceOf } from './testing/reference.js';

function typeOf(path: string): MessageType {
  const method = ALL_METHODS.find(({ http }) => http?.includes(path));
  if (method === undefined) throw new Error(`there is no ${path}`);
  return method.request;
}

function read(type: MessageType, text: string): unknown {
  const reference = referenceOf(type);
  const message = reference.decode(encodeJson(type, text));
  return reference.toObject(message, { longs: String, bytes: String });
}

test.each<[string, string, object]>([
  ['kv/put', ' ', {}],
  ['kv/put', '{"key":"YQ==","value":null}', { key: 'YQ==' }],
  ['kv/put', '{"key":"-_-_","value":"YQ"}', { key: '+/+/', value: 'YQ==' }],
  ['kv/put', '{"key":"YWJj\\nYWJj","value":"\\/\\/8="}', { key: 'YWJjYWJj', value: '//8=' }],
  ['kv/put', '{"Key":"YQ==","__proto__":{"value":"YQ=="},"constructor":[1,{}]}', {}],
  ['kv/put', '{"prevKv":true,"ignore_lease":true} x', { prev_kv: true, ignore_lease: true }],
  ['kv/put', '{"lease":7587899829338707231}', { lease: '7587899829338707231' }],
  ['kv/range', '{"limit":100e-2,"revision":"1e2"}', { limit: '1', revision: '100' }],
  ['kv/range', '{"limit":-9223372036854775808}', { limit: '-9223372036854775808' }],
  ['kv/range', '{"sort_order":"DESCEND","sort_target":1.0}', { sort_order: 2, sort_target: 1 }],
  ['kv/range', '{"sort_order":"ascend","sort_target":"constructor"}', {}],
  ['kv/txn', '{"compare":[{"version":null,"value":""}]}', { compare: [{ value: '' }] }],
  [
    'watch',
    '{"create_request":{"filters":["X","NODELETE"]}}',
    { create_request: { filters: [1] } },
  ],
  ['auth/role/get', '{"role":"\xc3\xa4\\"\\ud83d\\ude00\\\\"}', { role: 'ä"😀\\' }],
  ['cluster/member/remove', '{"ID":"18446744073709551615"}', { ID: '18446744073709551615' }],
])('%s accepts %s', (path, text, message) => {
  expect(read(typeOf(path), text)).toEqual(message);
});

const each = (path: string, field: string, values: string) =>
  values.split('|').map((value): [string, string] => [path, `{"${field}":${value}}`]);

test.each<[string, string]>([
  ...each(
    'kv/put',
    'key',
    '123|["YQ=="]|"hello"|"-_+/"|"YQ="|"YQ==YQ=="|"YWJj\\nYQ=="|"YWJj YQ=="',
  ),
  ...each('kv/put', 'lease', '"a1b"|1.5|" 1"|"1 "|"+1"|"01"|"0x1"|""|true|1e999999999'),
  ...each('kv/put', 'lease', '9223372036854775808'),
  ...each('kv/put', 'prev_kv', '"true"|1|true,"prevKv":true|null,"prev_kv":true'),
  ...each('kv/txn', 'compare', '[{"result":"NOTEQUAL"}]|[{"target":"value"}]'),
  ...each('kv/range', 'sort_order', '1.5|4294967297|true'),
  ...each('kv/txn', 'compare', '{}|[null]|[{"version":1,"value":""}]'),
  ...each('kv/txn', 'success', '[{"request_put":"x"}]|[{"request_put":{},"request_range":{}}]'),
  ...each('lease/grant', 'TTL', '"soon"'),
  ...each('auth/user/add', 'name', '1|"\\ud800"|"\xff"|"\n"'),
  ...each('cluster/member/remove', 'ID', '-1|"18446744073709551616"'),
  ...['null', '[]', '5', '"a"', '{"key":"YQ==",}', '{"key":"YQ=="', '{"a":nul}'].map(
    (text): [string, string] => ['kv/put', text],
  ),
])('%s refuses %s', (path, text) => {
  expect(() => encodeJson(typeOf(path), text)).toThrow(InvalidJson);
});

test('each field of each request takes a value of its type, and no other', () => {
  const types = new Set(ALL_METHODS.map(({ request }) => request));
  const values: Record<string, string> = {
    bytes: '"YQ=="',
    string: '"a b"',
    bool: 'true',
    message: '{}',
  };
  for (const type of types) {
    for (const { protoName: name, kind, type: inner, isRepeated: repeated } of type.fields) {
      if (inner !== null) types.add(inner());
      const right = values[kind] ?? '1';
      const json = (value: string) => `{"${name}":${repeated ? `[${value}]` : value}}`;
      expect(read(type, json(right))).toHaveProperty(name);
      for (const wrong of ['{}', '[]', 'true', '1'].filter((other) => other !== right))
        expect(() => encodeJson(type, json(wrong))).toThrow(InvalidJson);
    }
  }
  expect(types.size).toBeGreaterThan(50);
});

test('an error does not repeat the value, which may be a password', () => {
  expect(() => encodeJson(typeOf('auth/authenticate'), '{"password":12345}')).toThrow(
    /^invalid value for string field password$/,
  );
});

test.each([
  ['deep transactions', '{"success":[{"request_txn":'.repeat(10_000)],
  ['deep unknown fields', `{"a":${'['.repeat(100_000)}`],
  [
    'values that would take seconds to read',
    `{"compare":[${'{"version":1e18},'.repeat(60_000)}{}]}`,
  ],
  ['a million objects', `{"compare":[${'{},'.repeat(1_000_000)}{}]}`],
])('%s are refused', (_, text) => {
  expect(() => encodeJson(typeOf('kv/txn'), text)).toThrow(TooComplex);
});

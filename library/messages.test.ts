/** From the library's arguments to etcd's requests, and from etcd's responses to its results. */
import fc from 'fast-check';
import { METHODS } from '#core/api/methods.js';
import { emptyReply, Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import { decode, encode } from '#core/protobuf/index.js';
import { anyMessage } from '#core/protobuf/testing/arbitraries.js';
import * as independent from '#testing/generated/etcd/rpc.js';
import {
  DeleteRangeResponse,
  KeyValue,
  PutResponse,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '#proto/generated/messages.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { encodeRequest, Relevo, RelevoError, type Compare, type Txn } from './index.js';
import { endOfPrefix, toKeyRange, normalizeLeaseId, putRequest, txnRequest } from './requests.js';
import { parseRequestId } from './request-id.js';
import { AgreeingServer } from './testing/library-methods.js';
import { sized } from '#testing/jest/size.js';
import { anyCharacter } from '#testing/jest/any-character.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const header = { revision: 7 };

/** Makes a call whose request gets these replies. */
async function answered<Result>(
  call: (client: Relevo) => Promise<Result>,
  ...parts: Partial<Reply>[]
): Promise<Result> {
  const server = new AgreeingServer(({ id }) =>
    parts.map((part, number) => ({
      ...emptyReply(id, Outcome.ok),
      number,
      more: number < parts.length - 1,
      ...part,
    })),
  );
  const client = await Relevo.over(server, ['server']);
  return call(client).finally(() => client.close());
}

/** Makes a write whose response lacks its pairs, which are compacted. */
async function compacted<Result>(
  call: (client: Relevo) => Promise<Result>,
  outline: Uint8Array,
): Promise<Result> {
  const server = new AgreeingServer(({ id, method }) => [
    method === METHODS.HeldRange.number
      ? { ...emptyReply(id, Outcome.refused), code: 'revision-compacted' }
      : { ...emptyReply(id, Outcome.ok), payload: outline, pairsOmitted: true },
  ]);
  const client = await Relevo.over(server, ['server']);
  return call(client).finally(() => client.close());
}

test('text is sent as UTF-8, and bytes as they are', () => {
  const data = fc.oneof(
    fc.string(),
    fc.string({ unit: anyCharacter }),
    fc.constant('\xe9'),
    fc.uint8Array(),
  );
  const property = fc.property(data, data, (key, value) => {
    const sent = independent.PutRequest.decode(
      encodeRequest('Put', putRequest(key, value, {})).payload,
    );
    expect([sent.key, sent.value].map((each) => Buffer.from(each))).toEqual(
      [key, value].map((each) => Buffer.from(each)),
    );
  });
  fc.assert(property, { numRuns: sized(300) });
});

test('a range has the pairs of all its responses, in order', async () => {
  const parts = fc.array(fc.array(anyMessage(KeyValue), { maxLength: 3 }), {
    minLength: 1,
    maxLength: 3,
  });
  const property = fc.asyncProperty(parts, async (all) => {
    const replies = all.map((kvs) => ({
      payload: encode(RangeResponse, { header, kvs, more: true, count: 9 }),
      servedBy: 2,
    }));
    const { pairs, ...rest } = await answered((client) => client.range({ all: true }), ...replies);
    expect(rest).toEqual({ revision: 7, more: true, count: 9, servedBy: 2, linearizable: false });
    const latin1 = (data: Uint8Array): string => Buffer.from(data).toString('latin1');
    expect(
      pairs.map((pair) => ({ ...pair, key: latin1(pair.key), value: latin1(pair.value) })),
    ).toEqual(all.flat());
  });
  await fc.assert(property, { numRuns: sized(50) });
});

test('a repeated write whose response is compacted is done, and says what is left out', async () => {
  const put = (client: Relevo) => client.put('k', 'v', { returnPrevious: true });
  const gone = await compacted(put, encode(PutResponse, { header }));
  expect(gone).toMatchObject({ revision: 7, pairsOmitted: true });
  expect(gone).not.toHaveProperty('previous');
  expect(await answered(put, { payload: encode(PutResponse, { header }) })).not.toHaveProperty(
    'pairsOmitted',
  );
  const outline = encode(DeleteRangeResponse, { header, deleted: 2 });
  const deletion = compacted((client) => client.delete('k', { returnPrevious: true }), outline);
  expect(await deletion).toMatchObject({ deleted: 2, pairsOmitted: true });
  const responses = [{ responseDeleteRange: outline }];
  const branch = encode(TxnResponse, { header, succeeded: true, responses });
  const success = [{ kind: 'delete', key: 'k', returnPrevious: true }] as const;
  expect(await compacted((client) => client.txn({ success }), branch)).toMatchObject({
    succeeded: true,
    pairsOmitted: true,
  });
});

test.each([
  ['no header', new Uint8Array(0)],
  ['does not end after ten bytes', Uint8Array.of(0x10, ...Array.from({ length: 150 }, () => 0x80))],
  ['an empty result', encode(TxnResponse, { header, responses: [{}] })],
])('a response that has a fault is an error: %s', async (fault, payload) => {
  const call = answered((client) => client.txn({}), { payload });
  await expect(call).rejects.toBeInstanceOf(RelevoError);
  await expect(call).rejects.toThrow(fault);
});

test('a pair has its exact bytes, and their text', async () => {
  const client = await Relevo.over(new MemoryNode(), ['memory']);
  const stored = async (value: Uint8Array) => {
    await client.put('ключ', value);
    return client.get('ключ');
  };
  expect((await stored(bytes('naïve 🙂')))?.text).toBe('naïve 🙂');
  expect((await stored(bytes('x')))?.keyText).toBe('ключ');
  expect((await stored(new Uint8Array(0)))?.text).toBe('');
  const binary = await stored(Uint8Array.of(0xff, 0xfe));
  expect([binary?.value.toString('hex'), binary?.text]).toEqual(['fffe', '\uFFFD\uFFFD']);
  expect(await client.get('missing')).toBeNull();
  await client.close();
});

test('the range of a prefix ends at the first key after it, and the argument is not modified', () => {
  const prefix = Buffer.from('big');
  expect([...endOfPrefix(prefix)]).toEqual([...bytes('bih')]);
  expect(prefix.toString()).toBe('big');
  expect([...endOfPrefix(new Uint8Array([1, 0xff]))]).toEqual([2]);
  expect([...endOfPrefix(new Uint8Array([0xff]))]).toEqual([0]);
  expect(toKeyRange({ prefix: '' })).toEqual(toKeyRange({ all: true }));
  expect(() => toKeyRange({ key: 'a', end: '' })).toThrow(/end is empty/);
});

test('a transaction is a read if nothing in it, at any depth, changes anything', () => {
  const kindOf = (txn: Txn) => encodeRequest('Txn', txnRequest(txn), true).kind;
  const read = { kind: 'range', key: 'a' } as const;
  const write = { kind: 'put', key: 'a', value: 'b' } as const;
  expect(kindOf({ success: [read], failure: [{ kind: 'txn', success: [read] }] })).toBe(
    RequestKind.staleRead,
  );
  expect(kindOf({ success: [{ kind: 'txn', failure: [write] }] })).toBe(RequestKind.write);
});

test.each([
  ['version', 0, 'version'],
  ['createRevision', 1, 'createRevision'],
  ['modRevision', 2, 'modRevision'],
  ['lease', 4, 'lease'],
] as const)('a compare of %s has the target %i, and its number in %s', (name, target, field) => {
  const compares: Compare[] = [{ key: 'k', target: name, result: 'less', value: 5 }];
  const { compare } = decode(TxnRequest, encodeRequest('Txn', txnRequest({ compares })).payload);
  expect(compare).toMatchObject([{ key: 'k', result: 2, target, [field]: 5 }]);
});

test('a lease id has 64 bits with a sign, and is a number if that is exact', () => {
  expect([5n, -5, 2n ** 63n - 1n, -(2n ** 63n)].map(normalizeLeaseId)).toEqual([
    5,
    -5,
    2n ** 63n - 1n,
    -(2n ** 63n),
  ]);
});

test('a request id is session:sequence, and nothing else', () => {
  expect(parseRequestId('42:7')).toEqual({ session: 42, sequence: 7 });
  const beyond = '9007199254740993';
  for (const text of [
    '',
    '42',
    '0:1',
    '1:0',
    '-1:2',
    '1:2:3',
    ' 1:2',
    `1:${beyond}`,
    `${beyond}:1`,
  ]) {
    expect(() => parseRequestId(text)).toThrow(/not session:sequence/);
  }
});

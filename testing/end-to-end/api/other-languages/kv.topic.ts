/** R6: the API, called by clients in other languages that know only the .proto files. */
import { join } from 'node:path';
import { emptyCluster } from '../../fixture.js';
import { buf, goClient, pythonClient, type Answer, type ForeignCall } from './foreign-client.js';
import { needs } from '#testing/jest/needs.js';
import { IS_FULL_SIZE } from '#testing/jest/size.js';

const bytes = (text: string): string => Buffer.from(text).toString('base64');
const CLIENTS = [
  { language: 'Python', client: pythonClient },
  // It starts two processes for each call.
  ...(IS_FULL_SIZE ? [{ language: 'Go', client: goClient }] : []),
];

const kv = (name: string, request: ForeignCall['request']): ForeignCall => ({
  method: `etcdserverpb.KV/${name}`,
  request,
});

/** `session`: from OpenSession. */
function callsOf(session: string): Record<string, ForeignCall> {
  const numbered = kv('Put', { key: bytes('ключ'), value: bytes('2'), prevKv: true });
  return {
    put: kv('Put', { key: bytes('ключ'), value: bytes('значение') }),
    putEmpty: kv('Put', { key: bytes('empty'), value: '' }),
    putBytes: kv('Put', { key: 'AP8B', value: '/wA=' }),
    putAgain: { ...numbered, requestId: `${session}:1` },
    repeated: { ...numbered, requestId: `${session}:1` },
    badId: { ...numbered, requestId: session },
    endedSession: { ...numbered, requestId: '99999999:1' },
    get: kv('Range', { key: bytes('ключ') }),
    getEmpty: kv('Range', { key: bytes('empty') }),
    getMissing: kv('Range', { key: bytes('missing') }),
    getBytes: kv('Range', { key: 'AP8B' }),
    range: kv('Range', { key: 'AA==', rangeEnd: 'AA==', limit: '2' }),
    txn: kv('Txn', {
      compare: [{ key: bytes('ключ'), target: 'VERSION', result: 'EQUAL', version: '2' }],
      success: [{ requestPut: { key: bytes('by txn'), value: bytes('yes') } }],
      failure: [{ requestDeleteRange: { key: bytes('empty') } }],
    }),
    remove: kv('DeleteRange', { key: bytes('empty'), prevKv: true }),
    getRemoved: kv('Range', { key: bytes('empty') }),
    noKey: kv('Put', { key: '', value: bytes('x') }),
    longKey: kv('Put', { key: bytes('k'.repeat(1_600_000)), value: '' }),
    future: kv('Range', { key: bytes('ключ'), revision: '4000000' }),
    after: kv('Range', { key: bytes('by txn') }),
  };
}

for (const { language, client } of CLIENTS) {
  needs(client.missing ?? '', client.missing === null)('keys over gRPC', () => {
    test(`R6 R57 a client in ${language}`, async () => {
      const { endpoint, connect, directory } = await emptyCluster({ nodes: 1 });
      const { revision } = await (await connect()).range({ all: true });
      const descriptors = join(directory, 'relevo.binpb');
      await buf(['build', '--as-file-descriptor-set', '-o', descriptors]);
      const open = { method: 'relevo.v1.Extensions/OpenSession', request: {} };
      const [opened] = await client.call(endpoint, descriptors, [open]);
      const calls = callsOf(opened?.response?.['session'] as string);
      const names = Object.keys(calls);
      const answers = await client.call(endpoint, descriptors, Object.values(calls));
      expect(answers.length).toBe(names.length);
      check(
        Object.fromEntries(names.map((name, position) => [name, answers[position] ?? {}])),
        revision,
      );
    });
  });
}

type Answers = Readonly<Record<string, Answer>>;

/** `before`: the revision before the first call. */
function check(answers: Answers, before: number): void {
  checkWrites(answers, before);
  checkReads(answers);
  checkErrors(answers);
  // The service still works after the previous errors.
  expect(answers['after']?.response).toMatchObject({ kvs: [{ value: bytes('yes') }] });
}

function checkWrites({ put, putAgain, repeated, txn, remove }: Answers, before: number): void {
  expect(put?.response).toMatchObject({ header: { revision: String(before + 1) } });
  for (const answer of [putAgain, repeated]) {
    expect(answer?.response).toMatchObject({
      header: { revision: String(before + 4) },
      prevKv: { value: bytes('значение'), version: '1' },
    });
  }
  expect(txn?.response).toMatchObject({ succeeded: true });
  expect(remove?.response).toMatchObject({ deleted: '1', prevKvs: [{ key: bytes('empty') }] });
}

function checkReads({ get, getEmpty, getMissing, getBytes, range, getRemoved }: Answers): void {
  expect(get?.response).toMatchObject({ kvs: [{ value: bytes('2'), version: '2' }] });
  expect(get?.response).toHaveProperty('header.memberId');
  // The value exists and is empty. JSON leaves out empty and false fields.
  expect(getEmpty?.response).toMatchObject({ kvs: [{ key: bytes('empty') }] });
  for (const answer of [getMissing, getRemoved]) {
    expect(Object.keys(answer?.response ?? {})).toEqual(['header']);
  }
  expect(getBytes?.response).toMatchObject({ kvs: [{ key: 'AP8B', value: '/wA=' }] });
  expect(range?.response).toMatchObject({ count: '3', more: true });
  expect(range?.response?.['kvs']).toHaveLength(2);
}

function checkErrors({ noKey, longKey, future, badId, endedSession }: Answers): void {
  expect([noKey, longKey, future, badId, endedSession]).toMatchObject([
    { code: 'INVALID_ARGUMENT', outcome: 'refused', reason: 'empty-key' },
    { code: 'INVALID_ARGUMENT', outcome: 'refused', reason: 'too-large' },
    { code: 'OUT_OF_RANGE', outcome: 'refused', reason: 'revision-in-future' },
    { code: 'INVALID_ARGUMENT', outcome: 'refused', reason: 'invalid' },
    { code: 'FAILED_PRECONDITION', outcome: 'refused', reason: 'session-expired' },
  ]);
  expect(noKey?.message).toBe('etcdserver: key is not provided');
}

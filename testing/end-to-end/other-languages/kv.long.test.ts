/** R6: the API, called by clients in other languages that know only the .proto files. */
import { withCluster } from '../temporary.js';
import { goClient, pythonClient, type Answer, type ForeignCall } from './foreign-client.js';
import { needs } from '../../jest/needs.js';

const bytes = (text: string): string => Buffer.from(text).toString('base64');
const CLIENTS = [
  { language: 'Go', client: goClient },
  { language: 'Python', client: pythonClient },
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
    test(
      `R6 R57 a client in ${language}`,
      async () => {
        await withCluster({}, async ({ cluster }) => {
          const [address = ''] = cluster.endpoints;
          const open = { method: 'relevo.v1.Extensions/OpenSession', request: {} };
          const [opened] = await client.call(address, [open]);
          const calls = callsOf(opened?.response?.['session'] as string);
          const names = Object.keys(calls);
          const answers = await client.call(address, Object.values(calls));
          expect(answers.length).toBe(names.length);
          check(Object.fromEntries(names.map((name, position) => [name, answers[position] ?? {}])));
        });
      },
      // The client in Go starts a large program for each call.
      300_000,
    );
  });
}

type Answers = Readonly<Record<string, Answer>>;

function check(answers: Answers): void {
  checkWrites(answers);
  checkReads(answers);
  checkErrors(answers);
  // The service still works after the previous errors.
  expect(answers['after']?.response).toMatchObject({ kvs: [{ value: bytes('yes') }] });
}

function checkWrites({ put, putAgain, repeated, txn, remove }: Answers): void {
  expect(put?.response).toMatchObject({ header: { revision: '2' } });
  for (const answer of [putAgain, repeated]) {
    expect(answer?.response).toMatchObject({
      header: { revision: '5' },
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

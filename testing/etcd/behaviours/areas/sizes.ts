/** The sizes of requests and responses, and the number of operations, around each default limit of etcd. */
import { createHash } from 'node:crypto';
import { encode } from '#core/protobuf/index.js';
import { TxnRequest } from '#proto/generated/messages.js';
import { PASSWORD, type Fields, type Json } from '../../program.js';
import type { Area } from '../behaviour.js';
import type { Headers, Subject } from '../subject.js';

export const MIB = 1024 * 1024;
const LIMIT = 1.5 * MIB;
const ALL = { key: 'k', range_end: 'l' };
const OPERATIONS_MAX = 128;
const TWO_CHANGES = 'Two changes of a key in one transaction';
const DUPLICATE = { code: 3, error: 'etcdserver: duplicate key given in txn request' };

/** An error as it is. A long response as its size and hash. */
export function digest(response: Fields): Json {
  const text = JSON.stringify(response);
  if (text.length < 300) return response;
  return { length: text.length, sha256: createHash('sha256').update(text).digest('hex') };
}

export const puts = (count: number, first = 0, more: Fields = {}): Fields[] =>
  Array.from({ length: count }, (_, at) => ({
    request_put: { key: `k${100_000 + first + at}`, ...more },
  }));

const nested = (...success: Fields[]): Fields => ({ request_txn: { success } });

async function txns(subject: Subject, lists: readonly Fields[][]): Promise<Json[]> {
  const responses: Json[] = [];
  for (const success of lists) responses.push(digest(await subject.call('KV/Txn', { success })));
  return responses;
}

/** The pairs that a transaction reads through the gateway, without their revisions. */
async function pairsInJson(subject: Subject): Promise<Json> {
  const success = [{ request_range: { key: btoa(ALL.key), range_end: btoa(ALL.range_end) } }];
  const { body } = await subject.http('/v3/kv/txn', JSON.stringify({ success }));
  const { responses } = body as { responses: { response_range: { kvs: Fields[] } }[] };
  const pairs = responses.flatMap((each) => each.response_range.kvs);
  return digest({ pairs: pairs.map(({ key = '', value = '' }) => [key, value]) });
}

async function putMany(
  subject: Subject,
  count: number,
  more: Fields,
  as: Headers = {},
): Promise<void> {
  for (let first = 0; first < count; first += OPERATIONS_MAX) {
    await subject.call('KV/Txn', { success: puts(OPERATIONS_MAX, first, more) }, as);
  }
}

export const SIZES: Area = {
  name: 'sizes',
  behaviours: [
    {
      name: 'a value and a key around the limit of a write',
      async run(subject) {
        const responses: Json[] = [];
        // etcd adds 16 to 18 bytes, depending on the id of the member.
        for (const bytes of [LIMIT - 25, LIMIT - 22, 2 * MIB - 7, 2 * MIB - 6, 5 * MIB]) {
          responses.push(await subject.call('KV/Put', { key: 'k', value: '\0'.repeat(bytes) }));
        }
        const key = 'k'.repeat(LIMIT - 22);
        responses.push(await subject.call('KV/Put', { key }));
        responses.push(await subject.call('KV/Put', { key: `${key}kkk` }));
        return [...responses, digest(await subject.call('KV/Range', ALL))];
      },
      needsNewest: true,
    },
    {
      name: 'a read may be larger than a write',
      async run(subject) {
        const key = 'k'.repeat(LIMIT + 1_000);
        const watch = subject.stream('Watch/Watch').send({ create_request: { key } });
        return [
          await subject.call('KV/Range', { key }),
          await subject.call('KV/Txn', { success: [{ request_range: { key } }] }),
          await watch.next(),
          await subject.call('KV/DeleteRange', { key }),
          await subject.call('KV/Range', { key: 'k'.repeat(2 * MIB) }),
        ];
      },
    },
    {
      name: 'the number of operations, also within each other',
      run(subject) {
        const deep = (depth: number): Fields[] => (depth === 0 ? [] : [nested(...deep(depth - 1))]);
        const within = (count: number): Fields[] => [...puts(27), nested(...puts(count, 27))];
        return txns(subject, [puts(128), puts(129), within(100), within(101), deep(40)]);
      },
    },
    {
      name: 'the deepest transaction',
      async run(subject) {
        const responses: Json[] = [];
        for (const depth of [63, 128, 129]) {
          // In the list that is not taken, because the client's library can't read such a deep response.
          let txn = encode(TxnRequest, {});
          for (let level = 0; level < depth; level++)
            txn = encode(TxnRequest, { failure: [{ requestTxn: txn }] });
          responses.push(await subject.callEncoded('KV/Txn', Buffer.from(txn)));
        }
        return responses;
      },
    },
    {
      name: 'transactions and a delete that read 5 MiB',
      async run(subject) {
        for (const each of 'abcde') {
          await subject.call('KV/Put', { key: `k${each}`, value: each.repeat(MIB) });
        }
        const all = { request_range: ALL };
        const sorted = { request_range: { ...ALL, sort_target: 'VALUE', sort_order: 'DESCEND' } };
        const between = [
          ...puts(1),
          sorted,
          { request_put: { key: 'ka', value: 'a'.repeat(MIB), prev_kv: true } },
        ];
        return [
          ...(await txns(subject, [[all, nested(sorted)], between])),
          await pairsInJson(subject),
          digest(await subject.call('KV/DeleteRange', { ...ALL, prev_kv: true })),
        ];
      },
    },
    {
      name: 'more than 10,000 keys in a transaction and in a lease',
      async run(subject) {
        await subject.call('Lease/LeaseGrant', { ID: 1, TTL: 600 });
        await putMany(subject, 10_001, { lease: 1 });
        const compare = [{ ...ALL, target: 'VERSION', result: 'EQUAL', version: 1 }];
        return [
          ...(await txns(subject, [[{ request_range: ALL }]])),
          await subject.call('KV/Txn', { compare }),
          digest(await subject.call('Lease/LeaseTimeToLive', { ID: 1, keys: true })),
        ];
      },
    },
    {
      name: 'a user needs the right for the last key of a large lease too',
      async run(subject) {
        await subject.call('Lease/LeaseGrant', { ID: 1, TTL: 600 });
        await putMany(subject, 1_001, { lease: 1 });
        await subject.call('KV/Put', { key: 'z', lease: 1 });
        await subject.call('Auth/RoleAdd', { name: 'some' });
        await subject.call('Auth/RoleGrantPermission', {
          name: 'some',
          perm: { permType: 'READWRITE', ...ALL },
        });
        for (const [user, role] of Object.entries({ root: 'root', ada: 'some' })) {
          await subject.call('Auth/UserAdd', { name: user, password: PASSWORD });
          await subject.call('Auth/UserGrantRole', { user, role });
        }
        await subject.call('Auth/AuthEnable');
        const ada = await subject.login('ada', PASSWORD);
        return [
          await subject.call('KV/Put', { key: 'k', lease: 1 }, ada),
          await subject.stream('Lease/LeaseKeepAlive', ada).send({ ID: 1 }).next(),
          await subject.call('Lease/LeaseTimeToLive', { ID: 1, keys: true }, ada),
          await subject.call('Lease/LeaseRevoke', { ID: 1 }, ada),
        ];
      },
    },
    {
      name: 'a negative revision in a transaction, after a compaction',
      async run(subject) {
        await subject.call('KV/Put', { key: 'k' });
        await subject.call('KV/Compact', { revision: 2 });
        const read = { request_range: { key: 'k', revision: -1 } };
        return [
          await subject.call('KV/Range', read.request_range),
          ...(await txns(subject, [[read], [read, ...puts(1)]])),
        ];
      },
    },
    {
      name: 'a put and a delete that etcd does not take for duplicates',
      run(subject) {
        const put = { request_put: { key: 'k' } };
        const never = { request_txn: { failure: [{ request_delete_range: { key: 'k' } }] } };
        const fromKey = { request_delete_range: { key: 'a', range_end: '\0' } };
        return txns(subject, [
          [fromKey, put],
          [nested(put), never],
          [never, nested(put)],
        ]);
      },
      differs: {
        row: TWO_CHANGES,
        over: [
          DUPLICATE,
          {
            header: { revision: 2 },
            succeeded: true,
            responses: [
              {
                response_txn: {
                  header: {},
                  succeeded: true,
                  responses: [{ response_put: { header: { revision: 2 } } }],
                },
              },
              { response_txn: { header: {}, succeeded: true } },
            ],
          },
          DUPLICATE,
        ],
      },
    },
    {
      name: 'a key that is deleted and put in one transaction',
      async run(subject) {
        await subject.call('KV/Put', { key: 'k' });
        const fromKey = { request_delete_range: { key: 'a', range_end: '\0' } };
        return txns(subject, [[fromKey, { request_put: { key: 'k' } }]]);
      },
      differs: { row: TWO_CHANGES, relevo: [DUPLICATE], over: [DUPLICATE] },
    },
  ],
};

/** A server whose limits for requests are raised. */
import type { Json } from '../../program.js';
import type { Area } from '../behaviour.js';
import { digest, MIB, puts } from './sizes.js';

const LIMIT = 10 * MIB;

const JSON_PUTS = Array.from({ length: 5_000 }, (_, at) => ({
  request_put: { key: btoa(`k${at}`), value: btoa('v'), prev_kv: true },
}));

export const RAISED_LIMITS: Area = {
  name: 'raised-limits',
  setup: {
    flags: [`--max-request-bytes=${LIMIT}`, '--max-txn-ops=10000'],
    settings: { MAX_REQUEST_BYTES: '10MiB', MAX_TXN_OPS: '10000' },
  },
  behaviours: [
    {
      name: 'values of 10 MiB are written, read and watched',
      async run(subject) {
        const watch = subject
          .stream('Watch/Watch')
          .send({ create_request: { key: 'k', prev_kv: true } });
        await watch.next();
        const body = JSON.stringify({ key: btoa('k'), value: btoa('j'.repeat(4 * MIB)) });
        const responses: Json[] = [await subject.http('/v3/kv/put', body)];
        for (const bytes of [LIMIT - 30, LIMIT, LIMIT + MIB]) {
          const put = { key: 'k', value: 'v'.repeat(bytes), prev_kv: true };
          responses.push(digest(await subject.call('KV/Put', put)));
        }
        return [...responses, ...(await watch.take(2)).map(digest)];
      },
    },
    {
      name: 'a transaction has 10,000 operations, and 5,000 in JSON',
      run: async (subject) => [
        digest(await subject.call('KV/Txn', { success: puts(10_000) })),
        await subject.call('KV/Txn', { success: puts(10_001) }),
        (await subject.http('/v3/kv/txn', JSON.stringify({ failure: JSON_PUTS })))['status'] ?? 0,
      ],
    },
  ],
};

/** A server with a small quota. */
import type { Json } from '../../program.js';
import type { Area } from '../behaviour.js';
import { MIB } from './sizes.js';

export const QUOTA: Area = {
  name: 'quota',
  setup: { flags: [`--quota-backend-bytes=${MIB}`], settings: { MAX_DATA_BYTES: '1MiB' } },
  behaviours: [
    {
      name: 'a write that is larger than the free quota, and the next one',
      async run(subject) {
        const errors: Json[] = [];
        for (const value of ['v'.repeat(MIB), 'v']) {
          const { error = 'none' } = await subject.call('KV/Put', { key: 'k', value });
          errors.push(error);
        }
        return errors;
      },
      differs: {
        row: 'The write that crosses the quota',
        relevo: ['none', 'etcdserver: mvcc: database space exceeded'],
      },
    },
  ],
};

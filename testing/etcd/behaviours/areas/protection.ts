/** What Relevo refuses to protect its processes, and the records of a proxy in front of etcd. */
import { Status } from '#core/api/errors.js';
import type { Area } from '../behaviour.js';

/** The field `key` of a put, with the value "a". */
const KEY_FIELD = Buffer.from('0a0161', 'hex');

export const PROTECTION: Area = {
  name: 'protection',
  behaviours: [
    {
      name: "a key among the proxy's records",
      async run(subject) {
        const key = '\xff\xff\xff\xffrelevo/mine';
        const { code = 0 } = await subject.call('KV/Put', { key });
        return code;
      },
      differs: { row: 'Reserved keys', over: Status.invalidArgument },
    },
    {
      name: 'a request with 300,000 fields',
      async run(subject) {
        const request = Buffer.alloc(300_000 * KEY_FIELD.length, KEY_FIELD);
        const { code = 0 } = await subject.callEncoded('KV/Put', request);
        return code;
      },
      differs: { row: 'Limits', relevo: Status.invalidArgument, over: Status.invalidArgument },
    },
  ],
};

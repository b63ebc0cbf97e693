/** Messages that no usual encoder writes. */
import { Status } from '#core/api/errors.js';
import type { Fields, Json } from '../../program.js';
import type { Area, Behaviour } from '../behaviour.js';

const bytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');

/**
 * Sends each message, and reads all keys after it. Of an error, only the code counts: its text is that of Go's decoder.
 */
function sends(name: string, method: string, ...messages: readonly string[]): Behaviour {
  return {
    name,
    async run(subject) {
      const seen: Json[] = [];
      for (const message of messages) {
        const { error: _, ...response } = await subject.callEncoded(method, bytes(message));
        const { kvs = [] } = await subject.call('KV/Range', { key: '\0', range_end: '\0' });
        seen.push({ message, response, kvs });
      }
      return seen;
    },
  };
}

/** Sends each request, and returns the responses. */
function calls(name: string, ...requests: readonly (readonly [string, Fields])[]): Behaviour {
  return {
    name,
    needsNewest: true,
    async run(subject) {
      const seen: Json[] = [];
      for (const [method, request] of requests) seen.push(await subject.call(method, request));
      return seen;
    },
  };
}

/** A wrong wire type, a group, and a put that is given in two halves. */
const AMBIGUOUS = [
  '1209 1207 0a0161 1a00 7800',
  '1209 1207 0a0161 7b7c 7800',
  '120a 1203 0a0161 1203 120162',
];

export const ENCODING: Area = {
  name: 'encoding',
  behaviours: [
    sends('the last of two values counts', 'KV/Put', '0a0161 0a0162 120131 120132'),
    sends(
      'unknown fields are skipped',
      'KV/Put',
      '0a0161 7801 7a0100 7d00000000 790000000000000000',
    ),
    sends('numbers may be longer than necessary', 'KV/Put', '8a00 8100 61 20 81808000'),
    sends('the last operation of a oneof counts', 'KV/Txn', '120a 1a03 0a0162 1203 0a0161'),
    sends('a message that is cut off is refused', 'KV/Put', '0a0561', '0a0161 18', '0a0161 7d00'),
    sends('a field with the number 0 is refused', 'KV/Put', '0a0161 0000'),
    sends('a name must be UTF-8', 'Auth/RoleAdd', '0a02 61ff'),
    {
      ...sends('messages that releases of etcd read differently', 'KV/Txn', ...AMBIGUOUS),
      differs: {
        row: 'Ambiguous messages',
        relevo: refusalsOf(AMBIGUOUS),
        over: refusalsOf(AMBIGUOUS),
      },
    },
    calls(
      'operations and comparisons without content',
      ['KV/Put', { key: 'a', value: '1' }],
      ['KV/Txn', { success: [{}] }],
      ['KV/Txn', { failure: [{ request_put: { key: 'b' } }, {}] }],
      ['KV/Txn', { success: [{ request_txn: { success: [{}] } }] }],
      ['KV/Txn', { compare: [{}] }],
      ['KV/Txn', { compare: [{ key: 'a', target: 'VALUE' }] }],
      ['KV/Txn', { compare: [{ key: 'a', target: 'VERSION', mod_revision: 1 }] }],
      ['KV/Txn', { compare: [{ key: 'a', target: 'VALUE', version: 1, result: 'GREATER' }] }],
    ),
    calls(
      'numbers that no enum has',
      ['KV/Put', { key: 'a', value: '1' }],
      ['KV/Range', { key: 'a', sort_order: 3 }],
      ['KV/Range', { key: 'a', sort_target: -1 }],
      ['KV/Txn', { success: [{ request_range: { key: 'a', sort_target: 5 } }] }],
    ),
    {
      ...calls(
        'comparisons of an unknown kind',
        ['KV/Txn', { compare: [{ key: 'a', result: 4, version: 7 }] }],
        ['KV/Txn', { compare: [{ key: 'a', target: 5 }] }],
      ),
      differs: {
        row: 'Unknown comparisons',
        relevo: ['4 with target 0', '0 with target 5'].map((kind) => ({
          code: Status.invalidArgument,
          error: `compare result ${kind} is not known; see Compare.`,
        })),
      },
    },
  ],
};

function refusalsOf(messages: readonly string[]): Json {
  return messages.map((message) => ({ message, response: { code: Status.internal }, kvs: [] }));
}

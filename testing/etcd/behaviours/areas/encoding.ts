/** Messages that no usual encoder writes. */
import type { Json } from '../../program.js';
import type { Area, Behaviour } from '../behaviour.js';

const bytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');

/** Sends each message, and reads all keys after it. Of an error, only the code counts: its text is that of Go's decoder. */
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

export const ENCODING: Area = {
  name: 'encoding',
  behaviours: [
    sends('the last of two values counts', 'KV/Put', '0a0161 0a0162 120131 120132'),
    sends(
      'unknown fields are skipped',
      'KV/Put',
      '0a0161 7801 7a0100 7d00000000 790000000000000000',
    ),
    sends('a message that is cut off is refused', 'KV/Put', '0a0561', '0a0161 18', '0a0161 7d00'),
  ],
};

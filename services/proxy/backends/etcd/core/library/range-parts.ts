/** Splits etcd's response to a range into the messages of a long answer (session.proto), without decoding its pairs. */
import { iterateFields } from '../../../../../../core/protobuf/index.js';

export const PART_BYTES = 256 * 1024;
/** The number of the field `kvs` in RangeResponse. */
const PAIRS_FIELD = 2;

/**
 * Yields the fields of each part. Every part has the header and the count. The last part has the last pair, because a
 * client that reads one key looks only there.
 */
export function* splitRange(
  response: Uint8Array,
): Iterable<{ fields: Uint8Array[]; isLast: boolean }> {
  const shared: Uint8Array[] = [];
  for (const { number, whole } of iterateFields(response))
    if (number !== PAIRS_FIELD) shared.push(whole);
  let [fields, bytes] = [[...shared], 0];
  for (const { number, whole } of iterateFields(response)) {
    if (number !== PAIRS_FIELD) continue;
    if (bytes >= PART_BYTES) {
      yield { fields, isLast: false };
      [fields, bytes] = [[...shared], 0];
    }
    fields.push(whole);
    bytes += whole.length;
  }
  yield { fields, isLast: true };
}

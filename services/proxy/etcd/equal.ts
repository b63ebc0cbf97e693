import {
  Compare,
  Compare_CompareResult as CompareResult,
  type Compare_CompareTarget as CompareTarget,
} from '../../../proto/generated/etcd/rpc.js';
import { encode } from '../../../runtime/rpc/transport/generated-codecs.js';

/** An encoded comparison for a transaction: whether this number of a key has this value. */
export function equal(
  key: Uint8Array,
  target: CompareTarget,
  $case: 'createRevision' | 'modRevision' | 'version',
  value: number,
  rangeEnd: Uint8Array = new Uint8Array(0),
): Uint8Array {
  const result = CompareResult.EQUAL;
  return encode(Compare, { key, rangeEnd, target, result, targetUnion: { $case, value } });
}

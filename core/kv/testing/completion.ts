import { METHODS } from '../../api/methods.js';
import { withPairs, type PairsMethod } from '../../api/omitted-pairs.js';
import { encodeResponse, parseRequest } from '../operations/index.js';
import type { Range, RangeResult } from '../types.js';
import type { Driver } from './driver.js';

const LIMITS = { requestBytesMax: 100_000, txnOperationsMax: 128 };

/** Reads the pairs that an encoded response lacks, as a proxy does. */
export function completed(
  driver: Driver,
  request: Uint8Array,
  outline: Uint8Array,
  name: PairsMethod = 'Txn',
): Uint8Array | null {
  const reads = withPairs(name, request, outline, false);
  let next = reads.next();
  while (next.done !== true) {
    const asked = parseRequest(METHODS.HeldRange, next.value, LIMITS) as Range;
    next = reads.next([encodeResponse(asked, driver.read(asked) as RangeResult)]);
  }
  return next.value && Uint8Array.from(next.value.flatMap((part) => [...part]));
}

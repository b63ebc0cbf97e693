/** The responses of a server, as the client library reads them. */
import {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '#proto/generated/messages.js';
import { RelevoError } from '#library/error.js';
import * as results from '#library/results.js';
import { encodedResponses } from '../inputs/frames.js';
import { damagedMessages } from '../inputs/mutations.js';
import { holds, unlessRefused, type Target } from '../target.js';

const { decodeResponse } = results;

const READERS: readonly ((payload: Uint8Array) => unknown)[] = [
  (payload) => results.requireRevision(decodeResponse(PutResponse, payload)),
  (payload) => results.toRangePart(decodeResponse(RangeResponse, payload), true),
  (payload) => results.toDeleteResult(decodeResponse(DeleteRangeResponse, payload)),
  (payload) => results.toTxnResult(decodeResponse(TxnResponse, payload)),
];

/** The numbers of etcd's messages have a sign. */
function checkExact(value: unknown): void {
  if (typeof value === 'number')
    holds(Number.isSafeInteger(value), () => `a result holds the number ${value}`);
  else if (typeof value === 'object' && value !== null && !(value instanceof Uint8Array)) {
    for (const each of Object.values(value)) checkExact(each);
  }
}

export const clientResults: Target<Uint8Array> = {
  name: 'client-results',
  about: 'answers to the library: RelevoError `malformed`, or a result whose numbers are exact',
  runs: 2_000,
  inputs: damagedMessages(encodedResponses),
  take(payload) {
    let accepted = 0;
    for (const read of READERS) {
      const result = unlessRefused(() => read(payload), RelevoError);
      if (result === null) continue;
      accepted += 1;
      checkExact(result);
    }
    return accepted > 0 ? 'accepted' : 'refused';
  },
};

/** Who sends a request, in its payload. Proxies and nodes write it there, for those that check the rights. */
import type { Operation } from '../../../proto/generated/relevo/v1/kv.js';
import type { Caller } from '../login.js';
import { MalformedMessage, UINT32_MAX, WireReader } from '../transport/wire.js';

type SenderFields = Pick<Operation, 'origin' | 'certificate'>;

export function senderFields({ origin = '', certificate = '' }: Caller): SenderFields {
  return {
    origin: { $case: 'address', value: origin },
    certificate: { $case: 'certificateName', value: certificate },
  };
}

/** The numbers of these fields in kv.proto. */
const SENDER: ReadonlySet<number> = new Set([16, 17]);
/** The wire type of all fields of an Operation. */
const LENGTH_DELIMITED = 2;
/** No decoder accepts it: a field of one byte that is not there. */
const MALFORMED = Uint8Array.of(0x0a, 1);

/**
 * Replaces what a client says about who sends an encoded Operation. `sender`: the encoded fields. `always`: write them also
 * if the client says nothing. Every field is checked, because decoders skip what they do not know, and end at an invalid
 * tag. They would then miss what follows it.
 */
export function withSender(payload: Uint8Array, sender: Uint8Array, always: boolean): Uint8Array {
  const kept: Uint8Array[] = [];
  try {
    const reader = new WireReader(payload);
    let from = 0;
    while (reader.position < payload.length) {
      const start = reader.position;
      const tag = reader.narrow(UINT32_MAX);
      if (tag % 8 !== LENGTH_DELIMITED || tag < 8) return MALFORMED;
      reader.position = reader.end();
      if (!SENDER.has(tag >>> 3)) continue;
      kept.push(payload.subarray(from, start));
      from = reader.position;
    }
    return from > 0 || always ? Buffer.concat([...kept, payload.subarray(from), sender]) : payload;
  } catch (error) {
    if (error instanceof MalformedMessage) return MALFORMED;
    throw error;
  }
}

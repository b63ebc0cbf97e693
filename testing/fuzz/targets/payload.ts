/** Operations as clients send them, through admission to the log's text, the state and the answer. */
import {
  decodeCommand,
  encodeCommand,
  Store,
  problemOf,
  type Applied,
} from '../../../core/kv/index.js';
import { protobufPayloads } from '../../../services/node/index.js';
import { OperationResult } from '../../../proto/generated/relevo/v1/kv.js';
import { admitRead } from '../../../services/node/core/admission.js';
import { MalformedPayload } from '../../../services/node/core/ports.js';
import { decodeAny } from '../../../services/node/wire/payload-codec.js';
import { valueBytesOf } from '../../../services/proxy/core/put-size.js';
import { splice } from '../mutations/bytes.js';
import { mutateWire } from '../mutations/wire.js';
import { someOperationBytes } from '../sources/operations.js';
import { checkSame, checkMessage, holds, unlessRefused, type Target } from '../target.js';

const LIMITS = {
  keyBytesMax: 64,
  valueBytesMax: 256,
  requestBytesMax: 2_000,
  txnOperationsMax: 8,
};

export const payload: Target = {
  name: 'payload',
  about: 'operations of requests: MalformedPayload, or one text in the log, applied and answered',
  weight: 16,
  shows: 'hex',
  make(random) {
    if (random.chance(0.1)) {
      return [splice(random, someOperationBytes(random), someOperationBytes(random))];
    }
    return [
      random.chance(0.1)
        ? someOperationBytes(random)
        : mutateWire(random, someOperationBytes(random)),
    ];
  },
  take([bytes = new Uint8Array(0)]) {
    const operation = unlessRefused(
      () => protobufPayloads.decodeOperation(bytes),
      MalformedPayload,
    );
    const slow = unlessRefused(() => decodeAny(bytes), MalformedPayload);
    checkSame(operation, slow, 'the two decoders differ');
    const size = valueBytesOf(bytes);
    holds(
      size === null || size <= bytes.length,
      () => `a value of ${size} bytes in ${bytes.length}`,
    );
    const admitted = admitRead(bytes, protobufPayloads, LIMITS);
    if (admitted.kind === 'inadmissible') {
      checkMessage(admitted.message);
      return 'refused';
    }
    if (admitted.kind === 'auth-view') return 'accepted';
    holds(problemOf(admitted) === null, () => 'admitted, and not valid');
    const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
    const logged = { ...write, operation: admitted };
    const text = encodeCommand(logged);
    checkSame(decodeCommand(text), logged, 'the log would hold another operation');
    checkAnswered(new Store().apply(1, text));
    return 'accepted';
  },
};

function checkAnswered(applied: Applied): void {
  if (applied.kind === 'refused') checkMessage(applied.message);
  else if (applied.kind !== 'done' && applied.kind !== 'session-opened') {
    const { kind } = OperationResult.decode(protobufPayloads.encodeResult(applied));
    holds(
      kind?.$case === applied.kind,
      () => `the answer to a ${applied.kind} is a ${kind?.$case}`,
    );
  }
}

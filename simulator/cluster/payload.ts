/** A JSON codec for operations and results, for worlds that do not test protobuf. */
import type {
  Grant,
  GrantResult,
  Operation,
  OperationResult,
  Put,
  RangeProgress,
  Revoke,
  Watch,
  WatchResult,
} from '../../core/kv/index.js';
import type { PayloadCodec } from './state-machines.js';

/** What a client sends to use a lease. */
export type AboutLease =
  Grant | Revoke | Put | { readonly kind: 'keep-alive'; readonly lease: number };

/** Both sides of the codec: that of the node and that of the client. */
export interface WireCodec extends PayloadCodec {
  encodeAboutLease(operation: AboutLease): Uint8Array;
  decodeGrant(payload: Uint8Array): Pick<GrantResult, 'lease' | 'ttl'>;
  encodeWatch(watch: Watch): Uint8Array;
  decodeWatch(payload: Uint8Array): WatchResult;
  encodeOperation(operation: Operation): Uint8Array;
  decodeResult(payload: Uint8Array): OperationResult;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

// Byte strings are texts with character codes up to 255, which JSON preserves.
export const jsonPayloads: WireCodec = {
  encodeOperation: (operation) => encoder.encode(JSON.stringify(operation)),
  encodeAboutLease: (operation) => encoder.encode(JSON.stringify(operation)),
  decodeGrant: (payload) => JSON.parse(decoder.decode(payload)) as GrantResult,
  decodeWatch: (payload) => JSON.parse(decoder.decode(payload)) as WatchResult,
  decodeOperation: (payload) => JSON.parse(decoder.decode(payload)) as Operation,
  encodePosition: (position) => encoder.encode(JSON.stringify(position)),
  decodePosition: (position) => JSON.parse(decoder.decode(position)) as RangeProgress,
  encodeWatch: (watch) => encoder.encode(JSON.stringify(watch)),
  digest: (token) => token,
  encodeResult: (result) => encoder.encode(JSON.stringify(result)),
  decodeResult: (payload) => JSON.parse(decoder.decode(payload)) as OperationResult,
};

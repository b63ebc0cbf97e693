/** etcd's messages as bytes. The codecs are not pure code, so the entry points pass them in (wire.ts). */
import type { MethodName } from '#core/api/methods.js';
import type {
  Grant,
  GrantResult,
  LeaseId,
  Operation,
  OperationResult,
  Revoke,
  Compact,
  CompactResult,
  RevokeResult,
} from '#core/kv/index.js';
import type { EtcdCall, WriteCodec } from '#services/proxy/over-etcd/exactly-once/types.js';

export type EtcdWrite = Operation | Grant | Revoke | Compact;
export type EtcdRequest = EtcdWrite | { readonly kind: 'time-to-live'; readonly lease: LeaseId };

export type EtcdResult =
  | OperationResult
  | GrantResult
  | RevokeResult
  | CompactResult
  /** `ttl` -1: there is no such lease. */
  | (Omit<GrantResult, 'kind'> & { readonly kind: 'time-to-live' });

export interface EtcdWire {
  /** The production codec, for the records of this lease. */
  codecFor(lease: number): WriteCodec;
  encodeRequest(write: EtcdWrite): Omit<EtcdCall, 'token'>;
  decodeRequest(method: MethodName, message: Uint8Array): EtcdRequest;
  encodeResponse(result: EtcdResult): Uint8Array;
  /** What a client reads in the response to a write of this kind. */
  show(kind: EtcdWrite['kind'], response: Uint8Array): string;
}

/**
 * Calls of etcd's API at this proxy itself, for services that are built on it. So they work in front of Relevo's nodes and of an
 * etcd cluster.
 */
import { EventEmitter } from 'node:events';
import { status, type sendUnaryData, type UntypedServiceImplementation } from '@grpc/grpc-js';
import { OUTCOME_TRAILER, type OutcomeName } from '../../../runtime/rpc/errors.js';
import type { CallEnd } from '../unary-calls.js';
import { EtcdError } from './errors.js';
import type { Served } from './gateway.js';

/** For whom the calls are made. */
export interface Client extends Pick<CallEnd, 'getDeadline' | 'getPeer' | 'metadata'> {
  /** Aborted when the client no longer waits; undefined: the call is made in any case. */
  readonly signal: AbortSignal | undefined;
}

export function clientOf(call: CallEnd): Client {
  const gone = new AbortController();
  call.once('cancelled', () => gone.abort());
  return {
    metadata: call.metadata,
    signal: gone.signal,
    getDeadline: () => call.getDeadline(),
    getPeer: () => call.getPeer(),
  };
}

/** Takes and returns encoded messages. Rejects with an `EtcdError`. */
export type OwnApi = (
  method: 'range' | 'deleteRange' | 'txn' | 'leaseGrant',
  message: Uint8Array,
  client: Client,
) => Promise<Uint8Array>;

export function ownApi(services: readonly Served[]): OwnApi {
  return async (name, message, { signal, ...client }) => {
    const [definition, implementation] = services.find(([each]) => name in each) ?? [];
    const method = definition?.[name];
    const handler = (implementation as UntypedServiceImplementation | undefined)?.[name];
    if (method === undefined || handler === undefined) throw new Error(`there is no ${name}`);
    const request: unknown = method.requestDeserialize(Buffer.from(message));
    const call = Object.assign(new EventEmitter(), { ...client, request, cancelled: false });
    const end = (): void => void call.emit('cancelled');
    signal?.addEventListener('abort', end);
    try {
      const response = await new Promise((resolve, reject) => {
        const done: sendUnaryData<unknown> = (error, value) => {
          if (error === null) resolve(value);
          else reject(errorOf(error));
        };
        (handler as (given: unknown, callback: typeof done) => void)(call, done);
      });
      return method.responseSerialize(response);
    } finally {
      signal?.removeEventListener('abort', end);
      // As gRPC does at the end of every call.
      end();
    }
  };
}

function errorOf({ code, details = '', metadata }: Parameters<sendUnaryData<unknown>>[0] & object) {
  const [outcome] = metadata?.get(OUTCOME_TRAILER) ?? [];
  return new EtcdError(code ?? status.UNKNOWN, details, outcome as Exclude<OutcomeName, 'ok'>);
}

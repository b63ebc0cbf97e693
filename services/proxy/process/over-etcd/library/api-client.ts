/**
 * Calls the proxy's own endpoints of etcd's API, as gRPC and the JSON gateway do. So the requests of Relevo's library
 * and command get the same rights, hidden records, deduplication, limits and metrics as the requests of any other
 * client.
 */
import { Readable } from 'node:stream';
import type { ErrorCode } from '#core/api/errors.js';
import {
  METHODS,
  type Method,
  type MethodName,
  type NewRequest,
  type ResponseOf,
} from '#core/api/methods.js';
import { decode, encode } from '#core/protobuf/index.js';
import { asBuffer, type EncodedMessage } from '#runtime/rpc/transport/encoded-message.js';
import { RelevoError } from '#library/index.js';
import type { Failure } from '#services/proxy/api/machine.js';
import type { Endpoint } from '../../api/dispatch.js';
import { apiError, toApiFailure } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import { findCode } from '#services/proxy/over-etcd/library/error-codes.js';

export class ApiClient {
  readonly #endpoints: () => readonly Endpoint[];

  constructor(endpoints: () => readonly Endpoint[]) {
    this.#endpoints = endpoints;
  }

  /** Sends an encoded request that has one response. Rejects with the error of the endpoint. */
  async send(name: MethodName, request: Uint8Array, outer: ApiCall): Promise<Uint8Array> {
    const call = { ...outer, isAdmitted: true };
    const endpoint = this.#endpoints().find(({ method }) => method.name === name);
    if (endpoint?.kind === 'unary') return asBuffer(await endpoint.handle(request, call));
    if (endpoint?.kind !== 'duplex' || name !== 'LeaseKeepAlive') {
      throw apiError('unimplemented', `${name} is a stream; call it over gRPC`);
    }
    // The library sends a keep-alive as one request, but etcd's method is a stream.
    const responses: EncodedMessage[] = [];
    await endpoint.handle(Readable.from([request]), call, {
      write: (response) => {
        responses.push(response);
        return true;
      },
      drained: () => Promise.resolve(),
    });
    if (responses[0] === undefined) throw apiError('cancelled');
    return asBuffer(responses[0]);
  }

  /** Like `send`, with decoded messages. */
  async call<Name extends MethodName>(
    name: Name,
    request: NoInfer<NewRequest<Name>>,
    call: ApiCall,
  ): Promise<ResponseOf<Name>> {
    const method: Method = METHODS[name];
    const response = await this.send(name, encode(method.request, request), call);
    return decode(method.response, response) as ResponseOf<Name>;
  }
}

/** Converts anything that an endpoint throws. The proxy's own errors keep their text, which says more than etcd's. */
export function toFailure(error: unknown): Failure {
  return error instanceof RelevoError ? error : toApiFailure(error);
}

/** Returns a handler for `catch` that turns these errors into null, and rethrows all other errors. */
export function nullIf(...codes: ErrorCode[]): (error: unknown) => null {
  return (error) => {
    if (error instanceof RelevoError && codes.includes(findCode(error))) return null;
    throw error;
  };
}

/**
 * Refuses a request that is too large for etcd's gRPC server, with the same error. The proxy wraps each endpoint with
 * this check. Our gRPC server can't do it, since it must accept larger messages for the batches of session streams.
 */
import { Status } from '../../../../core/api/errors.js';
import { receivedBytesMax } from '../../../../core/api/sizes.js';
import { intercept, type Endpoint } from '../dispatch.js';
import { statusError } from '../errors.js';

/** Returns the error text of gRPC for Go. `requestBytesMax` is the setting MAX_REQUEST_BYTES. */
export function formatTooLarge(bytes: number, requestBytesMax: number): string {
  return `grpc: received message larger than max (${bytes} vs. ${receivedBytesMax(requestBytesMax)})`;
}

/** Returns the same endpoint, which now first checks the size of each request. */
export function limitRequestSize(endpoint: Endpoint, requestBytesMax: number): Endpoint {
  const bytesMax = receivedBytesMax(requestBytesMax);
  const createError = ({ length }: Uint8Array): Error =>
    statusError(Status.resourceExhausted, formatTooLarge(length, requestBytesMax));
  async function* checkEach(requests: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const request of requests) {
      if (request.length > bytesMax) throw createError(request);
      yield request;
    }
  }
  return intercept(endpoint, (next) => (input, call, responses) => {
    if (Symbol.asyncIterator in input) return next(checkEach(input), call, responses);
    if (input.length > bytesMax) return Promise.reject(createError(input));
    return next(input, call, responses);
  });
}

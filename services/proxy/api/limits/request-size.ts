/** Refuses a request that etcd's gRPC server would not receive. The port itself takes larger messages, for session streams. */
import { Status } from '../../../../core/api/errors.js';
import { receivedBytesMax } from '../../../../core/api/sizes.js';
import type { Endpoint } from '../dispatch.js';
import { statusError } from '../errors.js';
import type { DuplexHandler, ServerStreamHandler, UnaryHandler } from '../handler.js';

/** The text of gRPC for Go. `requestBytesMax`: MAX_REQUEST_BYTES. */
export function notReceivedText(bytes: number, requestBytesMax: number): string {
  return `grpc: received message larger than max (${bytes} vs. ${receivedBytesMax(requestBytesMax)})`;
}

/** The same endpoint, which first checks the size of each request. */
export function sizeChecked(endpoint: Endpoint, requestBytesMax: number): Endpoint {
  const bytesMax = receivedBytesMax(requestBytesMax);
  const errorFor = ({ length }: Uint8Array): Error =>
    statusError(Status.resourceExhausted, notReceivedText(length, requestBytesMax));
  async function* checked(requests: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const request of requests) {
      if (request.length > bytesMax) throw errorFor(request);
      yield request;
    }
  }
  switch (endpoint.kind) {
    case 'unary': {
      const handle: UnaryHandler = (request, call) =>
        request.length > bytesMax
          ? Promise.reject(errorFor(request))
          : endpoint.handle(request, call);
      return { ...endpoint, handle };
    }
    case 'serverStream': {
      const handle: ServerStreamHandler = (request, ...others) =>
        request.length > bytesMax
          ? Promise.reject(errorFor(request))
          : endpoint.handle(request, ...others);
      return { ...endpoint, handle };
    }
    case 'duplex': {
      const handle: DuplexHandler = (requests, ...others) =>
        endpoint.handle(checked(requests), ...others);
      return { ...endpoint, handle };
    }
  }
}

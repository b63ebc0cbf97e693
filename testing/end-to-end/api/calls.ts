/** Calls of etcd's API without our client library. */
import { credentials, type Client, type ServiceError } from '@grpc/grpc-js';
import { afterTest } from '../fixture.js';

/** A gRPC client that accepts messages of any size. It is closed after the test. */
export function openClient<Opened extends Client>(
  Kind: new (...given: ConstructorParameters<typeof Client>) => Opened,
  address: string,
): Opened {
  const options = { 'grpc.max_receive_message_length': -1 };
  const client = new Kind(address, credentials.createInsecure(), options);
  afterTest(() => client.close());
  return client;
}

/** Resolves with the response of a unary gRPC call. */
export function call<Response>(
  start: (done: (error: ServiceError | null, response: Response) => void) => unknown,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    start((error, response) => {
      if (error === null) resolve(response);
      else reject(error);
    });
  });
}

/** Calls the JSON gateway. Returns the fields of the response, and its HTTP status as `http`. */
export async function postTo(
  address: string,
  path: string,
  body: object,
  headers = {},
): Promise<Record<string, unknown>> {
  const request = { method: 'POST', body: JSON.stringify(body), headers };
  const response = await fetch(`http://${address}/v3/${path}`, request);
  return { http: response.status, ...((await response.json()) as object) };
}

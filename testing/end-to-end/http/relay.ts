/** A reverse proxy for tests of plain HTTP, which can lose answers. */
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import { listen } from '#runtime/rpc/server/connection-gate.js';
import { afterTest } from '../fixture.js';

export interface RelayOptions {
  /** Returns true if it has answered the request itself. */
  readonly intercept?: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** Gets each answer of the proxy. With false, the client's connection breaks instead. */
  readonly delivers?: (request: IncomingMessage, answer: IncomingMessage) => boolean;
}

/** Passes each request to the endpoint, with its headers, until the test ends. Returns its own port. */
export function startRelay(
  endpoint: string,
  { intercept, delivers }: RelayOptions,
): Promise<number> {
  const server = createServer((incoming, response) => {
    if (intercept?.(incoming, response) === true) return;
    const { method, url, headers } = incoming;
    const outgoing = request(
      `http://${endpoint}${url}`,
      { method, headers, agent: false },
      (answer) => {
        if (delivers?.(incoming, answer) === false) response.destroy();
        else answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers));
      },
    );
    response.once('close', () => outgoing.destroy());
    incoming.pipe(outgoing.on('error', () => response.destroy()));
  });
  afterTest(() => server.close().closeAllConnections());
  return listen(server, { host: '127.0.0.1', port: 0 });
}

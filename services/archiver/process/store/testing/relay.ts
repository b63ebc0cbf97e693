/** Stands in front of an S3 server, and injects errors and delay. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * The server does not get the request with `reset`, or with an answer of the relay. It gets it with `lost-answer`,
 * and with `half-answer`, which ends the connection in the middle of the body.
 */
export type Fault =
  | 'reset'
  | 'lost-answer'
  | 'half-answer'
  | { status: number; body: string; headers?: Record<string, string> };

export const s3Error = (status: number, code: string): Fault => ({
  status,
  body: `<Error><Code>${code}</Code><Message>${code}</Message></Error>`,
});

export const TEMPORARY_FAULTS: readonly Fault[] = [
  s3Error(500, 'InternalError'),
  s3Error(503, 'SlowDown'),
  { status: 502, body: '<html>Bad Gateway' },
  'reset',
  'lost-answer',
  'half-answer',
];

export class Relay {
  delayMs = 0;
  chooseFault: (request: IncomingMessage) => Fault | null | Promise<Fault | null> = () => null;
  readonly requests: IncomingMessage[] = [];
  readonly #server = createServer();

  /** Returns its own URL. */
  async listen(serverPort: number): Promise<string> {
    this.#server.on('request', (incoming, response) => {
      this.#pass(serverPort, incoming, response).catch(() => response.destroy());
    });
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #pass(port: number, incoming: IncomingMessage, response: ServerResponse): Promise<unknown> {
    this.requests.push(incoming);
    const fault = await this.chooseFault(incoming);
    const sent = await buffer(incoming);
    await sleep(this.delayMs);
    if (fault === 'reset') return incoming.socket.resetAndDestroy();
    if (fault !== null && typeof fault === 'object')
      return response.writeHead(fault.status, fault.headers).end(fault.body);
    const { method, url: path, headers } = incoming;
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ host: '127.0.0.1', port, method, path, headers }, resolve)
        .on('error', reject)
        .end(sent);
    });
    const body = await buffer(answer);
    response.writeHead(answer.statusCode ?? 502, answer.headers);
    if (fault === null) return response.end(body);
    if (fault === 'lost-answer' || body.length === 0) return response.destroy();
    return response.write(body.subarray(0, body.length >> 1), () => incoming.socket.end());
  }
}

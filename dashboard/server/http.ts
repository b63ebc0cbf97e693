/** Reads the bodies of the dashboard's requests, and sends its plain answers. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { failResponse, send } from '#runtime/telemetry/index.js';
import { TextBuffer } from '#services/proxy/process/api/gateway/text-buffer.js';
import { peerOf, reserveFor, type PortMemory } from '#runtime/rpc/limits/port-memory.js';
import type { Denial } from './guard.js';

export const COMPONENT_NAME = 'the dashboard';
const BODY_BYTES_MAX = 128 * 1024;

/** Rejects if the body is too large, or the connection fails. The body counts towards the port's memory. */
export function readBody(request: IncomingMessage, { memory }: PortMemory): Promise<string> {
  return new Promise((resolve, reject) => {
    const reservation = reserveFor(memory, peerOf(request.socket), 'requests', () =>
      request.socket.destroy(),
    );
    const body = new TextBuffer();

    request.setEncoding('latin1').on('data', (part: string) => {
      if (body.length + part.length <= BODY_BYTES_MAX) {
        body.add(part);
        reservation.resize(body.length);
        return;
      }

      request.removeAllListeners('data').resume();
      body.clear();
      reservation.release();
      reject(new Error(`the request is larger than ${BODY_BYTES_MAX} bytes`));
    });

    request.on('end', () => resolve(Buffer.from(body.take(), 'latin1').toString('utf8')));
    request.on('close', () => reservation.release());
    request.on('error', reject);
  });
}

export function deny(response: ServerResponse, denial: Denial): void {
  if (denial.status === 401) response.setHeader('www-authenticate', 'Bearer');
  sendText(response, denial.status, denial.text);
}

export function sendText(response: ServerResponse, status: number, message: string): void {
  send(response, status, `${message}\n`);
}

export function sendJson(response: ServerResponse, text: string): void {
  send(response, 200, text, 'application/json');
}

/** Sends the result of a call to the cluster as JSON, or its failure with status 502. */
export function sendResult(response: ServerResponse, result: Promise<unknown>): void {
  result
    .then(
      (answer) => sendJson(response, JSON.stringify(answer)),
      (error: unknown) =>
        sendText(response, 502, error instanceof Error ? error.message : String(error)),
    )
    .catch(failResponse(response, COMPONENT_NAME));
}

/**
 * The body of a status or of a static file, which is compressed at most once for all viewers. Never use it for
 * `/api/v3/`: the compressed length of an answer can reveal a secret in it (the BREACH attack).
 */
import type { ServerResponse } from 'node:http';
import { gzipSync } from 'node:zlib';
import { send } from '#runtime/telemetry/index.js';

/** The weight 0 refuses an encoding (RFC 9110, section 12.4.2). */
const ACCEPTS_GZIP = /\bgzip\b(?!\s*;\s*q=0(?!\.0*[1-9]))/i;

export class CompressibleBody {
  readonly plain: Buffer;
  #compressed: Buffer | null = null;

  constructor(contents: string | Buffer) {
    this.plain = Buffer.from(contents);
  }

  /** Answers with the status 200, and with gzip if the request accepts that. */
  send(response: ServerResponse, contentType = 'application/json', cacheControl?: string): void {
    response.setHeader('vary', 'accept-encoding');
    if (!ACCEPTS_GZIP.test(response.req.headers['accept-encoding'] ?? '')) {
      send(response, 200, this.plain, contentType, cacheControl);
      return;
    }

    this.#compressed ??= gzipSync(this.plain);
    response.setHeader('content-encoding', 'gzip');
    send(response, 200, this.#compressed, contentType, cacheControl);
  }
}

/** Counts the replies on a session's stream, by their code. */
import type { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { decodeReplies } from '../../../runtime/rpc/session/codec.js';
import { Outcome } from '../../../core/session/frames.js';

const HEAD_BYTES = 5;
const LOOK_MS = 20;

export class ReplyCount {
  /** By code; `ok` for those that were carried out. */
  readonly byCode = new Map<string, number>();
  total = 0;
  /** The id of the last session that was opened. */
  session = 0;
  #rest = Buffer.alloc(0);

  constructor(stream: Readable) {
    stream.on('data', (bytes: Buffer) => {
      this.#take(Buffer.concat([this.#rest, bytes]));
    });
  }

  /** Waits until there are `count` replies, or for `limitMs`. Returns their number. */
  async until(count: number, limitMs: number): Promise<number> {
    const end = performance.now() + limitMs;
    while (this.total < count && performance.now() < end) await pause(LOOK_MS);
    return this.total;
  }

  summary(): string {
    return [...this.byCode].map(([code, count]) => `${code} ${count}`).join(', ');
  }

  #take(bytes: Buffer): void {
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length) {
      const end = at + HEAD_BYTES + bytes.readUInt32BE(at + 1);
      if (end > bytes.length) break;
      for (const reply of decodeReplies(bytes.subarray(at + HEAD_BYTES, end)).replies) {
        if (reply.more) continue;
        this.total += 1;
        this.session = reply.session;
        const code = reply.outcome === Outcome.ok ? 'ok' : reply.code;
        this.byCode.set(code, (this.byCode.get(code) ?? 0) + 1);
      }
      at = end;
    }
    this.#rest = Buffer.from(bytes.subarray(at));
  }
}

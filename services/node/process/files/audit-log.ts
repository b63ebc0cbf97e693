/**
 * Writes the file that AUDIT_LOG names, with one JSON object in each line (docs/operate.md). It implements
 * `Ports.audit`. Requests never wait for this file: lines are buffered, a failed write is retried, and lost lines
 * are counted in the process's log.
 */
import { appendFile, open } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { FILE_MODE } from '../../../../runtime/config/index.js';
import { escapeControl, type Log } from '../../../../runtime/telemetry/index.js';
import { ownerProblem, StartRefused } from '../../../../runtime/lifecycle/index.js';
import type { AuditRecord } from '../../core/ports.js';

const RETRY_MS = 1_000;
/** When this many characters are buffered, further lines are lost. */
const BUFFERED_CHARS_MAX = 32 * 1024 * 1024;
/** Above this, records of refusals are dropped and long subjects truncated, to keep room for executed actions. */
const HIGH_WATER_CHARS = BUFFERED_CHARS_MAX / 2;
const TRUNCATED_LENGTH = 1_024;

export class AuditLog {
  readonly #path: string;
  readonly #nodeName: string;
  readonly #log: Log;
  #lines: string[] = [];
  /** The characters in these lines, and in those that are being written. */
  #bufferedChars = 0;
  #lostLineCount = 0;
  #flushing: Promise<void> | null = null;
  #isClosed = false;

  /** Creates the file if necessary, or rejects with `StartRefused`. `node` is the name of this node. */
  static async open(path: string, node: string, log: Log): Promise<AuditLog> {
    await appendFile(path, '', { mode: FILE_MODE }).catch((error: unknown) => {
      throw new StartRefused(`AUDIT_LOG ${path}: ${ownerProblem(path, 'write') ?? String(error)}`);
    });
    return new AuditLog(path, node, log);
  }

  private constructor(path: string, node: string, log: Log) {
    this.#path = path;
    this.#nodeName = node;
    this.#log = log;
  }

  add(record: AuditRecord): void {
    const { act, subject, user, address, refusal } = record;
    if (this.#bufferedChars >= (refusal === undefined ? BUFFERED_CHARS_MAX : HIGH_WATER_CHARS)) {
      this.#lostLineCount += 1;
      return;
    }
    const isTruncated =
      this.#bufferedChars >= HIGH_WATER_CHARS && subject.length > TRUNCATED_LENGTH;
    const time = new Date().toISOString();
    const line = {
      time,
      node: this.#nodeName,
      user,
      from: address,
      act,
      subject: isTruncated ? subject.slice(0, TRUNCATED_LENGTH) : subject,
      cut: isTruncated || undefined,
      outcome: describeOutcome(record),
      code: refusal,
    };
    const text = `${escapeControl(JSON.stringify(line))}\n`;
    this.#lines.push(text);
    this.#bufferedChars += text.length;
    this.#flushing ??= this.#flush().finally(() => (this.#flushing = null));
  }

  /** Resolves when all lines are written, or after the next failed write. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#flushing;
  }

  /** Reopens the file for each batch, which allows log rotation. */
  async #flush(): Promise<void> {
    let hasFailed = false;
    while (this.#lines.length > 0) {
      const lines = this.#lines;
      this.#lines = [];
      try {
        const text = lines.join('');
        await append(this.#path, text);
        this.#bufferedChars -= text.length;
        if (hasFailed) this.#log('info', 'audit log written again', { lost: this.#lostLineCount });
        else if (this.#lostLineCount > 0)
          this.#log('warn', 'audit lines lost', { lost: this.#lostLineCount });
        this.#lostLineCount = 0;
        hasFailed = false;
      } catch (error) {
        this.#lines = [...lines, ...this.#lines];
        if (!hasFailed) this.#log('error', 'audit log not written', { file: this.#path, error });
        hasFailed = true;
        if (this.#isClosed) return;
        await pause(RETRY_MS);
      }
    }
  }
}

/** Replaces `appendFile`, which writes only 512 KiB per turn of the event loop: too little for a busy node. */
async function append(path: string, text: string): Promise<void> {
  const bytes = Buffer.from(text);
  const file = await open(path, 'a', FILE_MODE);
  try {
    for (let offset = 0; offset < bytes.length;)
      offset += (await file.write(bytes, offset)).bytesWritten;
  } finally {
    await file.close();
  }
}

function describeOutcome({ refusal, isUnknown, isRepeat }: AuditRecord): string {
  if (isUnknown) return 'unknown';
  if (isRepeat) return 'repeated';
  return refusal === undefined ? 'done' : 'refused';
}

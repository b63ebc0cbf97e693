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
const BUFFERED_MAX = 32 * 1024 * 1024;
/** Above this size, refusals are dropped and long subjects truncated, so that neither displaces other lines. */
const SHEDDING_FROM = BUFFERED_MAX / 2;
const TRUNCATED_LENGTH = 1_024;

export class AuditLog {
  readonly #path: string;
  readonly #node: string;
  readonly #log: Log;
  #lines: string[] = [];
  /** The characters in these lines, and in those that are being written. */
  #buffered = 0;
  #lost = 0;
  #writing: Promise<void> | null = null;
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
    this.#node = node;
    this.#log = log;
  }

  add(record: AuditRecord): void {
    const { act, subject, user, address, refusal } = record;
    if (this.#buffered >= (refusal === undefined ? BUFFERED_MAX : SHEDDING_FROM)) {
      this.#lost += 1;
      return;
    }
    const isTruncated = this.#buffered >= SHEDDING_FROM && subject.length > TRUNCATED_LENGTH;
    const time = new Date().toISOString();
    const line = {
      time,
      node: this.#node,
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
    this.#buffered += text.length;
    this.#writing ??= this.#write().finally(() => (this.#writing = null));
  }

  /** Resolves when all lines are written, or can't be. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
  }

  /** Opens the file each time, so that it may be moved away at any moment. */
  async #write(): Promise<void> {
    let hasFailed = false;
    while (this.#lines.length > 0) {
      const lines = this.#lines;
      this.#lines = [];
      try {
        const text = lines.join('');
        await append(this.#path, text);
        this.#buffered -= text.length;
        if (hasFailed) this.#log('info', 'audit log written again', { lost: this.#lost });
        else if (this.#lost > 0) this.#log('warn', 'audit lines lost', { lost: this.#lost });
        this.#lost = 0;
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

/** `appendFile` writes only 512 KiB in each turn of the event loop, which is less than a busy node can add. */
async function append(path: string, text: string): Promise<void> {
  const bytes = Buffer.from(text);
  const file = await open(path, 'a', FILE_MODE);
  try {
    for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at)).bytesWritten;
  } finally {
    await file.close();
  }
}

function describeOutcome({ refusal, isUnknown, isRepeat }: AuditRecord): string {
  if (isUnknown) return 'unknown';
  if (isRepeat) return 'repeated';
  return refusal === undefined ? 'done' : 'refused';
}

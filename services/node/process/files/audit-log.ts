/** The file of the audit log: one JSON object in each line (docs/operate.md). */
import { appendFile, open } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { FILE_MODE } from '../../../../runtime/config/index.js';
import { escapeControl, type Log } from '../../../../runtime/telemetry/index.js';
import { ownerProblem, StartRefused } from '../../../../runtime/lifecycle/index.js';
import type { AuditRecord } from '../../core/ports.js';

const RETRY_MS = 1_000;
/** If so many characters wait for the file, further lines are lost. */
const WAITING_MAX = 32 * 1024 * 1024;
/** From here on, refusals are lost and long subjects are cut. So a flood of either does not hide who did what. */
const CROWDED = WAITING_MAX / 2;
const CROWDED_SUBJECT_MAX = 1_024;

export class AuditLog {
  readonly #path: string;
  readonly #node: string;
  readonly #log: Log;
  #lines: string[] = [];
  /** The characters in these lines, and in those that are being written. */
  #waiting = 0;
  #lost = 0;
  #writing: Promise<void> | null = null;
  #isClosed = false;

  /** `node`: the name of this node. Rejects with a StartRefused if the file can't be written. */
  static async open(path: string, node: string, log: Log): Promise<AuditLog> {
    await appendFile(path, '', FILE).catch((error: unknown) => {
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
    if (this.#waiting >= (refusal === undefined ? WAITING_MAX : CROWDED)) {
      this.#lost += 1;
      return;
    }
    const isCut = this.#waiting >= CROWDED && subject.length > CROWDED_SUBJECT_MAX;
    const time = new Date().toISOString();
    const line = {
      time,
      node: this.#node,
      user,
      from: address,
      act,
      subject: isCut ? subject.slice(0, CROWDED_SUBJECT_MAX) : subject,
      cut: isCut || undefined,
      outcome: outcomeOf(record),
      code: refusal,
    };
    const text = `${escapeControl(JSON.stringify(line))}\n`;
    this.#lines.push(text);
    this.#waiting += text.length;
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
        this.#waiting -= text.length;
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

function outcomeOf({ refusal, isUnknown, isRepeat }: AuditRecord): string {
  if (isUnknown) return 'unknown';
  if (isRepeat) return 'repeated';
  return refusal === undefined ? 'done' : 'refused';
}

const FILE = { mode: FILE_MODE };

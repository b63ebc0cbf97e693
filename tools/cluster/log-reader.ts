/**
 * Reads and rotates the log files of the cluster's processes, which have one JSON object in each line.
 * The tools use the logs to time an election, and to explain why a process has ended.
 */
import { closeSync, copyFileSync, openSync, readSync, statSync, truncateSync } from 'node:fs';

export interface LogLine {
  /** Wall-clock time in milliseconds. */
  readonly timeMs: number;
  readonly event: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Follows a log from the byte `offset`, which by default is its present end. */
export class LogReader {
  readonly #file: string;
  #offset: number;
  /** The beginning of a line that is not complete yet. */
  #partialLine = Buffer.alloc(0);

  constructor(file: string, offset = fileSize(file)) {
    this.#file = file;
    this.#offset = offset;
  }

  /** Returns the log lines since the last call. Skips other text. */
  lines(): readonly LogLine[] {
    // A shorter file was rotated.
    if (fileSize(this.#file) < this.#offset)
      [this.#offset, this.#partialLine] = [0, Buffer.alloc(0)];
    const data = Buffer.concat([this.#partialLine, this.#read()]);
    const end = data.lastIndexOf('\n') + 1;
    this.#partialLine = data.subarray(end);
    const texts = data.toString('utf8', 0, end).split('\n');
    return texts.map(parseLogLine).filter((line) => line !== null);
  }

  #read(): Buffer {
    const data = readFrom(this.#file, this.#offset);
    this.#offset += data.length;
    return data;
  }
}

const fileSize = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0;

const LOG_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Moves the content of a full log to FILE.1. The process keeps its file open, so the file is copied and emptied, as by
 * logrotate's `copytruncate`. A line that arrives between these two steps is lost.
 */
export function rotateIfFull(file: string): void {
  try {
    if (fileSize(file) < LOG_BYTES_MAX) return;
    copyFileSync(file, `${file}.1`);
    truncateSync(file);
  } catch (error) {
    console.error(`${file} cannot be rotated (${String(error)}); empty it by hand`);
  }
}

/** Reads from `offset` to the end. The result is empty if the file does not exist. */
function readFrom(file: string, offset: number): Buffer {
  const buffer = Buffer.alloc(Math.max(0, fileSize(file) - offset));
  if (buffer.length === 0) return buffer;
  const handle = openSync(file, 'r');
  try {
    return buffer.subarray(0, readSync(handle, buffer, 0, buffer.length, offset));
  } finally {
    closeSync(handle);
  }
}

/** Returns null if the text is not a log line. */
function parseLogLine(text: string): LogLine | null {
  if (!text.startsWith('{')) return null;
  try {
    const { time, event, ...fields } = JSON.parse(text) as Record<string, unknown>;
    const timeMs = typeof time === 'string' ? Date.parse(time) : NaN;
    return typeof event === 'string' && !Number.isNaN(timeMs) ? { timeMs, event, fields } : null;
  } catch {
    return null;
  }
}

/** Returns the sentence of a line, and the message of its error without the stack. */
function describeLine({ event, fields: { message = event, error } }: LogLine): string {
  const cause = (Object(error) as Partial<Error>).message;
  return String(message) + (cause === undefined ? '' : `: ${cause}`);
}

const TAIL_BYTES_MAX = 8_192;

/**
 * Returns why a process ended: its last logged error, or else the end of its log. Text that is not a log line, such as
 * the message about a wrong setting, is returned unchanged.
 */
export function explainExit(file: string): string {
  const lines = tailOfLog(file).split('\n');
  const parsed = lines.map(parseLogLine);
  const error = parsed.findLast((line) => line?.fields['level'] === 'error');
  if (error !== undefined && error !== null) return describeLine(error);
  const plainText = lines.filter((_, at) => parsed[at] === null);
  return (plainText.length > 0 ? plainText : lines).join('\n');
}

/** Returns the last complete lines, at most `lines`; empty if there is no file. */
export function tailOfLog(file: string, lines = 10): string {
  const start = Math.max(0, fileSize(file) - TAIL_BYTES_MAX);
  const found = readFrom(file, start).toString('utf8').trimEnd().split('\n');
  // The size limit has cut the first line, unless the file begins here.
  if (start > 0) found.shift();
  return found.slice(-lines).join('\n');
}

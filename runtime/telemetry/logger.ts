/**
 * The log of a node or a proxy, written with winston: JSON lines for machines, or coloured sentences on a terminal.
 *
 * The length of a line, the rate of each event, and the output that nobody has read are all limited.
 * The log says how many lines it has left out.
 *
 * A key is often a secret, such as the id of a web session, and a collected log has many readers. So keys appear only
 * where one person watches: at a terminal, in a local cluster, or at the level `debug`.
 */
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import picocolors from 'picocolors';
import winston from 'winston';
import { EventLimiter, type EventLimits, type Summary } from '#core/events/limiter.js';
import { isTraffic } from '#core/events/phrase.js';
import { formatJson, formatSentence, type LogFields, type LogRecord } from './log-line.js';
import { lostLineCounts, LostLines } from './lost-lines.js';
import { openStandardOutput, type Output } from './standard-output.js';

export type LogLevel = 'error' | 'warn' | 'info' | 'debug';

/** Writes one line to the log. `event` is a stable code for programs, such as `certificate-renewed`. */
export type Log = (level: LogLevel, event: string, fields: LogFields) => void;

export interface LoggerOptions {
  /** The name of the node or proxy. */
  readonly name: string;
  readonly level: LogLevel;
  /** `auto` means `pretty` on a terminal, and otherwise `json`. */
  readonly format: 'json' | 'pretty' | 'auto';
  /** Whether the launcher of a local cluster keeps this log, beside the data. */
  readonly isLocal?: boolean;
  /** Where the lines go. The default is the standard output. */
  readonly stream?: Output;
  /** Returns the time of a line. The default is the wall clock. */
  readonly now?: () => Date;
}

const LEVELS: Readonly<Record<LogLevel, number>> = { error: 0, warn: 1, info: 2, debug: 3 };

const SAME_SENTENCE: EventLimits = {
  shortTerm: { burst: 10, everyMs: 5_000 },
  longTerm: { burst: 200, everyMs: 60_000 },
  pauseMs: 5_000,
  resumeEvents: 1,
};
const SAME_EVENT: EventLimits = {
  shortTerm: { burst: 200, everyMs: 500 },
  longTerm: { burst: 2_000, everyMs: 10_000 },
  pauseMs: 1_000,
  resumeEvents: 1,
};
const TICK_MS = 1_000;
const DRAIN_MS_MAX = 500;
const DRAIN_POLL_MS = 10;
/** Sentences are compared, and quoted in a summary, up to this length. */
const COMPARED_CHARS = 500;
/** The limit for unread output. Node keeps in memory what the reader of the output has not taken. */
const UNREAD_BYTES_MAX = 1024 * 1024;

/** winston declares this class only as an interface. */
const StreamTransport: new (options: {
  readonly stream: Writable;
  readonly eol: string;
}) => winston.transport = winston.transports.Stream;

/** The topic of a limiter is this list as JSON. */
type Topic = [level: LogLevel, event: string, message?: string];

export class Logger {
  readonly #name: string;
  readonly #threshold: number;
  readonly #showsKeys: boolean;
  readonly #isTerminal: boolean;
  readonly #now: () => Date;
  readonly #winston: winston.Logger;
  readonly #stream: Writable;
  readonly #sentences = new EventLimiter(SAME_SENTENCE, (summary) => this.#writeRepeats(summary));
  readonly #events = new EventLimiter(SAME_EVENT, (summary) => this.#writeOmitted(summary));
  #timer: NodeJS.Timeout | null = null;
  readonly #lostLines = new LostLines('process', ({ lost, why }) => {
    if (!this.#hasRoom(UNREAD_BYTES_MAX)) return false;
    this.#write('error', 'log-lines-lost', { message: `log lines lost: ${lost}; ${why}`, lost });
    return true;
  });

  constructor(options: LoggerOptions) {
    const { format, stream = openStandardOutput() } = options;
    const isTerminal = stream.isTTY === true;
    const isPretty = format === 'pretty' || (format === 'auto' && isTerminal);
    const colors = picocolors.createColors(isTerminal && picocolors.isColorSupported);
    this.#stream = stream;
    this.#name = options.name;
    this.#threshold = LEVELS[options.level];
    this.#showsKeys = isTerminal || options.isLocal === true || options.level === 'debug';
    this.#isTerminal = isTerminal;
    this.#now = options.now ?? (() => new Date());
    // If the reader of the output is gone, or its disk is full, the process must still serve.
    if (stream.listenerCount('error') === 0)
      stream.on('error', (error: Error) => this.#lostLines.add(error.message));
    this.#winston = winston.createLogger({
      levels: { ...LEVELS },
      level: options.level,
      format: winston.format.printf(({ record }) =>
        isPretty ? formatSentence(record as LogRecord, colors) : formatJson(record as LogRecord),
      ),
      transports: [new StreamTransport({ stream, eol: '\n' })],
    });
  }

  /** Writes a line if `level` is enabled, but only counts a line that is too frequent. */
  readonly log: Log = (level, event, { withKeys, atTerminal, ...fields }) => {
    if (LEVELS[level] > this.#threshold) return;
    if (!isTraffic(fields) && !this.#isWithinLimits(level, event, fields)) return;
    this.#write(level, event, {
      ...fields,
      ...(this.#showsKeys && withKeys),
      ...(this.#isTerminal && atTerminal),
    });
  };

  /** Writes the counts that are not reported yet. */
  flush(): void {
    for (const limiter of [this.#sentences, this.#events]) limiter.flush(performance.now());
  }

  /** Gives a slow reader a moment to take the last lines. */
  async drain(): Promise<void> {
    const deadline = performance.now() + DRAIN_MS_MAX;
    while (!this.#hasRoom(0) && performance.now() < deadline) await sleep(DRAIN_POLL_MS);
  }

  #isWithinLimits(level: LogLevel, event: string, { kind, message }: LogFields): boolean {
    // A return to an earlier role or route does not count as a repetition. If that line were omitted, the log would end
    // with a wrong state.
    const isState = kind === 'role' || kind === 'routing';
    const isNew =
      isState || this.#admit(this.#sentences, level, event, message.slice(0, COMPARED_CHARS));
    return isNew && this.#admit(this.#events, level, event);
  }

  #admit(limiter: EventLimiter<string>, ...topic: Topic): boolean {
    if (limiter.admit(JSON.stringify(topic), performance.now())) return true;
    this.#tickLater();
    return false;
  }

  #tickLater(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = null;
      for (const limiter of [this.#sentences, this.#events]) {
        limiter.tick(performance.now());
        if (limiter.deadline < Infinity) this.#tickLater();
      }
    }, TICK_MS).unref();
  }

  #writeRepeats({ topic, count, seconds }: Summary<string>): void {
    const [level, of, sentence] = JSON.parse(topic) as Topic;
    const message = `repeated in the last ${seconds} s, ${count} × "${sentence}"`;
    if (this.#admit(this.#events, level, 'repeated'))
      this.#write(level, 'repeated', { message, of, count, seconds });
  }

  #writeOmitted({ topic, count, seconds }: Summary<string>): void {
    const [level, of] = JSON.parse(topic) as Topic;
    const message = `left out in the last ${seconds} s: ${count} × the event ${of}`;
    lostLineCounts.process += count;
    this.#write(level, 'omitted', { message, of, count, seconds });
  }

  #write(level: LogLevel, event: string, fields: LogFields): void {
    // Lines about requests may fill only half of the buffer. The rest is for events such as an election.
    if (!this.#hasRoom(isTraffic(fields) ? UNREAD_BYTES_MAX / 2 : UNREAD_BYTES_MAX)) {
      this.#lostLines.add('the output was not read');
      return;
    }
    const time = this.#now().toISOString();
    const record: LogRecord = { time, level, node: this.#name, event, fields };
    this.#winston.log({ level, message: event, record });
  }

  #hasRoom(unreadBytesMax: number): boolean {
    return this.#stream.writableLength <= unreadBytesMax;
  }
}

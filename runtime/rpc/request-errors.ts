/**
 * Counts and logs unexpected errors that ended one request. Each is a bug, but the process continues.
 * Errors of a state machine are not handled here: `EventLoop` stops the process for those.
 */
import type { EventEmitter } from 'node:events';

/** The places that catch such errors: a gRPC port, an HTTP port, or a node's handling of a request. */
export const ERROR_SOURCES = ['grpc', 'http', 'node'] as const;
export type ErrorSource = (typeof ERROR_SOURCES)[number];

export interface RequestErrorReport {
  readonly source: ErrorSource;
  /** The method or step that failed. It never contains input of a client. */
  readonly during: string;
  /** The kind of the error, and its stack. */
  readonly error: string;
  /** The same with the beginning of the error's text, which may quote a request. */
  readonly withKeys: { readonly error: string };
}

/** The caller gets only this text, because the error itself may quote data of other clients. */
export const INTERNAL_ERROR = 'the server failed to handle this request; its log has the error';

/** A text that quotes a request may be huge. */
const TEXT_LENGTH_MAX = 120;

export class RequestErrors {
  /** The number of errors since the start of the process. */
  readonly counts: Record<ErrorSource, number> = { grpc: 0, http: 0, node: 0 };
  #log: (report: RequestErrorReport) => void = () => undefined;

  /** Sets the function that logs the errors. */
  logTo(log: (report: RequestErrorReport) => void): void {
    this.#log = log;
  }

  /** Records an error, which is a thrown value, or a text without input of a client. */
  add(source: ErrorSource, during: string, error: unknown): void {
    this.counts[source] += 1;
    this.#log({ source, during, ...describe(error) });
  }
}

/** The errors of this process. `runService` logs them, and `addProcessMetrics` shows their number. */
export const requestErrors = new RequestErrors();

/**
 * Passes the first error that a listener throws to `fail`, which must end the request. No `data` is emitted after that
 * error.
 */
export function guardListeners(emitter: EventEmitter, fail: (error: unknown) => void): void {
  const emit = emitter.emit.bind(emitter);
  let hasFailed = false;
  emitter.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if (hasFailed && event === 'data') return false;
    try {
      return emit(event, ...args);
    } catch (error) {
      if (hasFailed) return true;
      hasFailed = true;
      fail(error);
      return true;
    }
  };
}

function describe(error: unknown): Pick<RequestErrorReport, 'error' | 'withKeys'> {
  if (typeof error === 'string') {
    const text = error.slice(0, TEXT_LENGTH_MAX);
    return { error: text, withKeys: { error: text } };
  }
  const {
    name = 'Error',
    message = '',
    stack = '',
    code,
  } = Object(error) as Partial<NodeJS.ErrnoException>;
  const kind = code === undefined ? name : `${name} [${code}]`;
  // The stack begins with the text, unless the text was changed later.
  const textAt = stack.indexOf(message);
  const frames = textAt < 0 ? '' : stack.slice(textAt + message.length);
  const withText = `${kind}: ${message.slice(0, TEXT_LENGTH_MAX)}${frames}`;
  return { error: kind + frames, withKeys: { error: withText } };
}

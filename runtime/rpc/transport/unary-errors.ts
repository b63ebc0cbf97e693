/** The errors of calls whose request never reaches a handler: it is late, too large or malformed. */
import {
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  ServerListenerBuilder,
} from '@grpc/grpc-js';
import { OUTCOME_TRAILER, unaryError, type UnaryError } from '../errors.js';

/** Replaces the error with which gRPC refuses the request of a unary call; null: keeps it. */
export type Explain = (refusal: {
  readonly code: number;
  readonly details: string;
}) => UnaryError | null;

/** The outcome is *not done*, so that the caller may send the request again. */
export function lateBody(ms: number): UnaryError {
  const message = `the request's body was not complete after ${ms} ms; nothing was done, send it again`;
  return unaryError({ code: 'timeout', outcome: 'not-done', message });
}

/** grpc-js declares a class as the result, but uses only its interface. */
export function interceptorOf(
  intercept: (
    method: Parameters<ServerInterceptor>[0],
    call: ServerInterceptingCallInterface,
  ) => ServerInterceptingCallInterface,
): ServerInterceptor {
  return intercept as unknown as ServerInterceptor;
}

/** grpc-js waits for a request without limit, unless the caller sets a deadline. */
export function bodyDeadline(ms: number): ServerInterceptor {
  return interceptorOf((method, call) => {
    // Streams have a time limit for their greeting instead.
    if (method.requestStream) return call;
    const timer = setTimeout(() => call.sendStatus(lateBody(ms)), ms);
    const listener = new ServerListenerBuilder()
      .withOnReceiveHalfClose((next) => {
        clearTimeout(timer);
        next();
      })
      .withOnCancel(() => clearTimeout(timer))
      .build();
    return new ServerInterceptingCall(call, {
      start: (next) => next(listener),
    });
  });
}

type PartialStatus = Parameters<ServerInterceptingCallInterface['sendStatus']>[0];

/** Applies `explain` in grpc-js. */
export function explainedErrors(explain: Explain): ServerInterceptor {
  return interceptorOf((method, call) => {
    // Streams have errors of their own, and their messages must not pass through an interceptor.
    if (method.requestStream || method.responseStream) return call;
    let received = false;
    const listener = new ServerListenerBuilder()
      .withOnReceiveMessage((message, next) => {
        received = true;
        next(message);
      })
      .build();
    const send = call.sendStatus.bind(call);
    // A gRPC responder would not see the errors that gRPC itself sends.
    call.sendStatus = (given) =>
      send(received || hasOutcome(given) ? given : (explain(given) ?? given));
    return new ServerInterceptingCall(call, {
      start: (next) => next(listener),
    });
  });
}

function hasOutcome({ metadata }: PartialStatus): boolean {
  return (metadata?.get(OUTCOME_TRAILER).length ?? 0) > 0;
}

/** The errors of calls whose request never reaches a handler: it is too large or malformed. */
import {
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  ServerListenerBuilder,
} from '@grpc/grpc-js';
import { OUTCOME_TRAILER, type UnaryError } from '../errors.js';

/** Replaces the error with which gRPC refuses the request of a unary call; null: keeps it. */
export type Explain = (refusal: {
  readonly code: number;
  readonly details: string;
}) => UnaryError | null;

/** grpc-js declares a class as the result, but uses only its interface. */
export function interceptorOf(
  intercept: (
    method: Parameters<ServerInterceptor>[0],
    call: ServerInterceptingCallInterface,
  ) => ServerInterceptingCallInterface,
): ServerInterceptor {
  return intercept as unknown as ServerInterceptor;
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

/**
 * Two interceptors that `GrpcServer` installs in grpc-js. One verifies the identity of each caller, and the other
 * improves the errors for requests that never reach a handler. Our own HTTP/2 has no interceptors, and calls the same
 * functions directly.
 */
import {
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  ServerListenerBuilder,
} from '@grpc/grpc-js';
import type { CertificateNames } from '../../tls/index.js';
import { OUTCOME_TRAILER, type UnaryError } from '../errors.js';
import { sanitizeMetadata } from '../caller.js';

/** Returns a clearer error for a unary request that gRPC has refused as too large or malformed, or null to keep the error. */
export type Explain = (refusal: {
  readonly code: number;
  readonly details: string;
}) => UnaryError | null;

/** Casts a function to an interceptor. grpc-js declares a class as the result, but uses only its interface. */
export function asInterceptor(
  intercept: (
    method: Parameters<ServerInterceptor>[0],
    call: ServerInterceptingCallInterface,
  ) => ServerInterceptingCallInterface,
): ServerInterceptor {
  return intercept as unknown as ServerInterceptor;
}

type PartialStatus = Parameters<ServerInterceptingCallInterface['sendStatus']>[0];

export function errorInterceptor(explain: Explain): ServerInterceptor {
  return asInterceptor((method, call) => {
    // Streams have errors of their own, and their messages must not pass through an interceptor.
    if (method.requestStream || method.responseStream) return call;
    let hasRequest = false;
    const listener = new ServerListenerBuilder()
      .withOnReceiveMessage((message, next) => {
        hasRequest = true;
        next(message);
      })
      .build();
    const send = call.sendStatus.bind(call);
    // Patch the method, because the regular hook (a responder) does not see the errors that grpc-js itself sends.
    call.sendStatus = (status) =>
      send(hasRequest || hasOutcome(status) ? status : (explain(status) ?? status));
    return new ServerInterceptingCall(call, {
      start: (next) => next(listener),
    });
  });
}

/** Detects Relevo's own errors, which are already clear. Only they have the trailer that says whether the request was executed. */
function hasOutcome({ metadata }: PartialStatus): boolean {
  return (metadata?.get(OUTCOME_TRAILER).length ?? 0) > 0;
}

/**
 * Creates the interceptor that applies `sanitizeMetadata`, so that a client cannot claim another identity. `findNames` returns
 * the names in the certificate of the caller at a `host:port`, or undefined without TLS.
 */
export function callerInterceptor(
  findNames: (peer: string) => CertificateNames | undefined,
  acceptsForwarded: boolean,
): ServerInterceptor {
  return asInterceptor((_method, call) => {
    const start = call.start.bind(call);
    // This patches the call, because the messages of streams must not pass through a ServerInterceptingCall.
    call.start = (listener) => {
      start({
        onReceiveMetadata: (metadata) => {
          sanitizeMetadata(metadata, findNames(call.getPeer()), acceptsForwarded);
          listener.onReceiveMetadata(metadata);
        },
        onReceiveMessage: (message) => listener.onReceiveMessage(message),
        onReceiveHalfClose: () => listener.onReceiveHalfClose(),
        onCancel: () => listener.onCancel(),
      });
    };
    return call;
  });
}

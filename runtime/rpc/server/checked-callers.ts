/** Nobody can say that a call comes from somebody else, except nodes and proxies, which pass on the calls of others. */
import type { ServerInterceptor } from '@grpc/grpc-js';
import type { CertificateNames } from '../../tls/index.js';
import { checkCaller } from '../login.js';
import { interceptorOf } from './unary-errors.js';

/** `certified`: the names in the certificate of a caller; undefined without TLS. `acceptsForwarded`: see checkCaller. */
export function checkedCallers(
  certified: (peer: string) => CertificateNames | undefined,
  acceptsForwarded: boolean,
): ServerInterceptor {
  return interceptorOf((_method, call) => {
    const start = call.start.bind(call);
    // Not a ServerInterceptingCall: the messages of streams must not pass through one.
    call.start = (listener) => {
      start({
        onReceiveMetadata: (metadata) => {
          checkCaller(metadata, certified(call.getPeer()), acceptsForwarded);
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

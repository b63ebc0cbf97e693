/** Connects a `MemberWatch` to its gRPC stream. */
import type { ClientDuplexStream } from '@grpc/grpc-js';
import type { Request } from '../../../../core/session/frames.js';
import { MemberWatch, type MemberWatchPorts, type WatchOptions } from './core/member-watch.js';
import { replyFor } from './failures.js';

/** `request`: of the router, without the proxies' own keys in its range. `stream`: a new call of Watch at the member. */
export function watchAtMember(
  request: Request,
  stream: ClientDuplexStream<Uint8Array, Uint8Array>,
  { reply, saw }: Pick<MemberWatchPorts, 'reply' | 'saw'>,
  options: WatchOptions,
): MemberWatch {
  const ports: MemberWatchPorts = {
    send: (message) => void stream.write(message),
    read: (isReading) => {
      if (isReading) stream.resume();
      else stream.pause();
    },
    close: () => stream.cancel(),
    reply,
    saw,
  };
  const watch = new MemberWatch(request, ports, options);
  const fail = (error: unknown): void => watch.end(replyFor(request.id, error, false));
  stream.on('data', (response: Uint8Array) => watch.take(response));
  stream.on('error', fail);
  stream.on('end', () => fail({ details: 'stream terminated' }));
  return watch;
}

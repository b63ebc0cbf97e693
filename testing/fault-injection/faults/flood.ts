/** A client that opens sessions as fast as it can, and keeps them. */
import { dialSession, PeerKind, type DialedSession } from '../../../runtime/rpc/session/index.js';
import { NO_BYTES, RequestKind, type Request } from '../../../core/session/frames.js';
import { PROGRAM } from '../../../core/session/versions.js';

/** In flight at a time. */
const BURST = 4_000;

/** Resolves to how many requests were answered. */
export function flood(address: string, ms: number): Promise<number> {
  return new Promise((resolve) => {
    let lastId = 0;
    let answered = 0;
    const open = (count: number): Request[] =>
      Array.from({ length: count }, () => ({
        id: ++lastId,
        kind: RequestKind.openSession,
        method: 0,
        session: 0,
        sequence: 0,
        lowestAwaited: 0,
        timeoutMs: 0,
        minRevision: 0,
        payload: NO_BYTES,
        credit: 0,
      }));
    const greeting = {
      ...PROGRAM,
      kind: PeerKind.PEER_KIND_CLIENT,
      clusterId: '',
      name: 'flood',
    };
    const session: DialedSession = dialSession(address, greeting, {
      connected: () => session.send(open(BURST)),
      lost: () => undefined,
      state: () => undefined,
      replies: (replies) => {
        answered += replies.length;
        session.send(open(replies.length));
      },
    });
    setTimeout(() => {
      session.close();
      resolve(answered);
    }, ms);
  });
}

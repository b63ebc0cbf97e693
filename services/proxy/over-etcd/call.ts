/** A call of etcd's API as the payload of a request, so that the router can treat it like any other. */
import type { Request } from '../../../core/call/frames.js';
import type { EtcdCall } from '../core/once/types.js';

/** Stands for the login of a client that has none. */
export const NOBODY = 'nobody';

export type { EtcdCall };

/** Makes a call of etcd's API for the client. Rejects with the error of etcd. */
export type Ask = (method: string, message: Uint8Array) => Promise<Uint8Array>;

/** No encoded operation begins with this byte, so a request of Relevo's own clients is never taken for a call. */
const MARK = 0;
const END_OF_HEAD = 10;

/** The caller is not in it: it travels in the envelope of the request. */
export function payloadOf({ method, message }: Omit<EtcdCall, 'token'>): Uint8Array {
  return Buffer.concat([Buffer.from(`\0${method}\n`, 'latin1'), message]);
}

/** Null: it is a request of Relevo's own protocol. The position of a watch is the call that continues it. */
export function callIn(request: Pick<Request, 'payload' | 'position' | 'caller'>): EtcdCall | null {
  const bytes = request.position ?? request.payload;
  if (bytes[0] !== MARK) return null;
  const end = bytes.indexOf(END_OF_HEAD);
  return {
    method: Buffer.from(bytes.subarray(1, end)).toString('latin1'),
    token: request.caller?.token ?? NOBODY,
    message: bytes.subarray(end + 1),
  };
}

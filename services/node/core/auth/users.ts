/** Which user sends a request: the one who has logged in, or else the one in the certificate of the client. */
import type { Store } from '../../../../core/kv/index.js';
import type { Caller } from '../../../../core/session/frames.js';
import type { Ports } from '../ports.js';

/** Undefined: nobody, or somebody whose login has ended. */
export function userOf(
  { token, certificate }: Caller,
  auth: Store['auth'],
  { digest }: Pick<Ports, 'digest'>,
): string | undefined {
  if (token !== undefined) return auth.userOf(digest(token));
  return certificate !== undefined && auth.tables.users.has(certificate) ? certificate : undefined;
}

/** A verifier is what the state keeps of a password: its bcrypt hash, as in etcd. */

/** The cost of new verifiers, as in etcd. One check takes about 0.1 s, and each step doubles that. */
export const BCRYPT_COST = 10;
export const BCRYPT_COST_MIN = 4;
/** etcd allows 31, with which one check takes days. */
export const BCRYPT_COST_MAX = 14;
/** bcrypt ignores the bytes after these. */
export const PASSWORD_BYTES_MAX = 72;

/** In place of a verifier: no password is right, until another one is set. The empty verifier is that of a user who never has one. */
export const LOCKED = '!';

const VERIFIER = /^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$/;

/** Null if the text is not a bcrypt hash, or its cost is not allowed. */
export function costOf(verifier: string): number | null {
  const cost = Number(VERIFIER.exec(verifier)?.[1]);
  return cost >= BCRYPT_COST_MIN && cost <= BCRYPT_COST_MAX ? cost : null;
}

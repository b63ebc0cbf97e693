/**
 * A verifier is what the state keeps of a password: its bcrypt hash, as in etcd. This file defines which verifiers are
 * valid. The leader computes verifiers outside the state machine, because bcrypt is slow and needs random numbers.
 */

/** The cost of new verifiers, as in etcd. One check takes about 0.1 s, and each step of the cost doubles that time. */
export const BCRYPT_COST = 10;
export const BCRYPT_COST_MIN = 4;
/** etcd allows 31, with which one check takes days. */
export const BCRYPT_COST_MAX = 14;
/** bcrypt ignores the rest of a longer password. */
export const PASSWORD_BYTES_MAX = 72;

/** This verifier matches no password until a new password is set. */
export const LOCKED = '!';
/** The verifier of a user who was added without a password, and can never get one. */
export const NO_PASSWORD = '';

const VERIFIER = /^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$/;

/** Returns the cost of a bcrypt hash. Returns null if the text is not such a hash, or if its cost is not allowed. */
export function parseCost(verifier: string): number | null {
  const cost = Number(VERIFIER.exec(verifier)?.[1]);
  return cost >= BCRYPT_COST_MIN && cost <= BCRYPT_COST_MAX ? cost : null;
}

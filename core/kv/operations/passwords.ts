/**
 * Parses the requests that contain a password: a login, a new user, and a new password. A password must never enter the
 * log. So these requests are not writes yet: the leader first verifies or hashes the password, and then proposes a
 * command without the password.
 */
import { fromBase64 } from '../text/base64.js';
import { fromText } from '../text/conversions.js';
import { loginFailed, refused } from '../refusal.js';
import type { AuthChange, Refused } from '../types.js';
import {
  BCRYPT_COST_MAX,
  BCRYPT_COST_MIN,
  parseCost,
  PASSWORD_BYTES_MAX,
} from '../auth/verifier.js';
import { createAuthChange } from './auth-change.js';
import type { RequestDefinition } from './definition.js';

export interface LoginRequest {
  readonly kind: 'login';
  readonly user: string;
  readonly password: string;
}

export interface NewPassword {
  readonly kind: 'new-password';
  readonly change: AuthChange;
  /** The password to hash. It is null if the client sent a hash, or if the user gets no password. */
  readonly password: string | null;
}

/** The limit for name plus password. A longer login cannot be valid, so it fails without a bcrypt check. */
const LOGIN_BYTES_MAX = 4_096;

export const login: RequestDefinition<LoginRequest, 'Authenticate'> = {
  kind: 'login',
  parse: {
    Authenticate({ name: user, password }) {
      const bytes = fromText(user).length + fromText(password).length;
      return bytes <= LOGIN_BYTES_MAX ? { kind: 'login', user, password } : loginFailed();
    },
  },
};

export const newPassword: RequestDefinition<NewPassword, 'UserAdd' | 'UserChangePassword'> = {
  kind: 'new-password',
  parse: {
    UserAdd({ name, options, password, hashedPassword }) {
      if (options?.noPassword === true) return parseHash('add-user', name, '');
      // As in etcd, a new user may have the empty password.
      return password === '' && hashedPassword !== ''
        ? parseHash('add-user', name, hashedPassword)
        : parsePassword('add-user', name, password);
    },
    // If password and hash are empty, the user can't log in with any password afterwards, as in etcd.
    UserChangePassword: ({ name, password, hashedPassword }) =>
      password === ''
        ? parseHash('set-password', name, hashedPassword)
        : parsePassword('set-password', name, password),
  },
};

function parsePassword(
  kind: AuthChange['change'],
  user: string,
  password: string,
): NewPassword | Refused {
  const change = createAuthChange(kind, { user });
  if (change.kind === 'refused') return change;
  if (fromText(password).length <= PASSWORD_BYTES_MAX)
    return { kind: 'new-password', change, password };
  const message = `the password is longer than the ${PASSWORD_BYTES_MAX} bytes that bcrypt uses; choose a shorter one.`;
  return refused('password-too-long', message);
}

/**
 * An empty `hash` means no password. Any other value is a bcrypt hash in base64. The decoded hash is called the
 * verifier.
 */
function parseHash(kind: AuthChange['change'], user: string, hash: string): NewPassword | Refused {
  const verifier = fromBase64(hash) ?? '';
  if (hash !== '' && parseCost(verifier) === null) {
    const message = `the hashed password is not a bcrypt hash with a cost from ${BCRYPT_COST_MIN} to ${BCRYPT_COST_MAX} in base64; send one, or the password itself.`;
    return refused('invalid', message);
  }
  const change = createAuthChange(kind, { user, verifier });
  return change.kind === 'refused' ? change : { kind: 'new-password', change, password: null };
}

/** The error for settings that a program can't use. */
import { RelevoError } from '../error.js';

/**
 * Stored settings can't be used. `code` is `key-not-found` for a prefix without keys, and otherwise `wrong-value`.
 * The message names the key, and says what is wrong. It quotes no value, except with the option `showValues`.
 */
export class SettingsError extends RelevoError {
  /** The key with its prefix, or the prefix that has no keys. */
  readonly key: string;

  /** @internal */
  constructor(key: string, message: string, code: 'wrong-value' | 'key-not-found' = 'wrong-value') {
    super(code, 'refused', message);
    this.key = key;
  }
}

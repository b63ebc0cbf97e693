/** The sequential model of one key: its value, if it exists, and its version. */
import type { Model } from './linearizability.js';

export interface Register {
  /** This is null if the key does not exist. */
  readonly value: string | null;
  /** The number of changes since the key was created; 0 if it does not exist. */
  readonly version: number;
}

export type RegisterInput =
  | { readonly kind: 'get' }
  | { readonly kind: 'put'; readonly value: string }
  | { readonly kind: 'delete' }
  /** Puts `value` if the current value is `expected`; null: if the key does not exist. */
  | { readonly kind: 'cas'; readonly expected: string | null; readonly value: string };

export type RegisterOutput =
  | { readonly kind: 'get'; readonly value: string | null; readonly version: number }
  | { readonly kind: 'put' }
  | { readonly kind: 'delete'; readonly deleted: number }
  | { readonly kind: 'cas'; readonly succeeded: boolean };

const ABSENT: Register = { value: null, version: 0 };

export const registerModel: Model<Register, RegisterInput, RegisterOutput> = {
  initial: ABSENT,
  step(state, input, output) {
    switch (input.kind) {
      case 'get':
        if (output?.kind !== 'get') return output === undefined ? state : undefined;
        return output.value === state.value && output.version === state.version ? state : undefined;
      case 'put':
        return { value: input.value, version: state.version + 1 };
      case 'delete': {
        const deleted = state.value === null ? 0 : 1;
        if (output?.kind === 'delete' && output.deleted !== deleted) return undefined;
        return ABSENT;
      }
      case 'cas': {
        const succeeded = state.value === input.expected;
        if (output?.kind === 'cas' && output.succeeded !== succeeded) return undefined;
        return succeeded ? { value: input.value, version: state.version + 1 } : state;
      }
    }
  },
  identify: (state) => `${String(state.version)} ${state.value === null ? '' : `=${state.value}`}`,
};

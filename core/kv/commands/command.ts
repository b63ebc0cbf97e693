/** What log entries contain. */
import type { Member } from '../members.js';
import type { WriteOperation, WriteResult } from '../operations/index.js';
import type { LeaseId, LogIn, Refused } from '../types.js';

export type Command =
  | {
      readonly kind: 'write';
      readonly session: number;
      readonly sequence: number;
      readonly lowestAwaited: number;
      readonly operation: WriteOperation;
      /** A checksum of the request. A stored answer is only given for the same one. Absent: 0, and always without a session. */
      readonly sum?: number | undefined;
      /** The user who sent it; absent: no user was logged in. */
      readonly user?: string;
    }
  /** `session`: the id of the session; absent: made from the epoch and the index of this entry. `owner`: as in `SessionView`. */
  | { readonly kind: 'open-session'; readonly session?: number; readonly owner?: string }
  | { readonly kind: 'close-session'; readonly session: number }
  /** Ignored if the session was active after the entry `lastActivity`. */
  | { readonly kind: 'expire-session'; readonly session: number; readonly lastActivity: number }
  /** Ignored unless the lease still is the one that was granted by the entry `granted`. */
  | { readonly kind: 'expire-lease'; readonly lease: LeaseId; readonly granted: number }
  | LogIn
  /** `login`: the index of the entry that began it. */
  | { readonly kind: 'expire-login'; readonly login: number }
  /** Records what is known of a member, so that an empty disk under a known id is noticed, and others find the node. */
  | ({ readonly kind: 'member'; readonly node: number } & Member)
  /** The first command of each leader (`epoch.ts`). `clockUs`: microseconds since 1970. */
  | { readonly kind: 'begin-epoch'; readonly id: number; readonly clockUs: number }
  /** After this entry, the log and the state may use the forms of this format level. The level never decreases. */
  | { readonly kind: 'raise-format'; readonly level: number };

/** The result of applying one entry. */
export type Applied =
  | WriteResult
  | Refused
  | { readonly kind: 'session-opened'; readonly session: number }
  | { readonly kind: 'logged-in'; readonly revision: number }
  | { readonly kind: 'done' };

export type Write = Extract<Command, { kind: 'write' }>;

/**
 * A command is the content of a Raft log entry. It is either the write of a client, or bookkeeping that the leader
 * proposes. `Store` applies each committed command, and returns an `Applied`.
 */
import type { Member } from '../members.js';
import type { WriteOperation, WriteResult } from '../operations/index.js';
import type { ByteString, LeaseId, LogIn, Refused } from '../types.js';

export type Command =
  | {
      readonly kind: 'write';
      /** The session and the sequence number identify the write, so that a retry is deduplicated. */
      readonly session: number;
      readonly sequence: number;
      /** The client has received the answers to all lower sequence numbers. */
      readonly lowestAwaited: number;
      readonly operation: WriteOperation;
      /** The checksum of the request, by default 0. A retry gets the stored answer only if its checksum is the same. */
      readonly sum?: number | undefined;
      /** The leader's clock, in milliseconds since 1970 (`../data/timeline.ts`). */
      readonly timeMs?: number | undefined;
      readonly user?: string;
    }
  /** Without `session`, the id is derived from the index of this entry. Only `owner` may use the session. */
  | { readonly kind: 'open-session'; readonly session?: number; readonly owner?: string }
  | { readonly kind: 'close-session'; readonly session: number }
  /** Ends a session, unless it was active after the entry `lastActivity`. */
  | { readonly kind: 'expire-session'; readonly session: number; readonly lastActivity: number }
  /** Ends a lease, unless the same id was granted again after the entry `granted`. */
  | {
      readonly kind: 'expire-lease';
      readonly lease: LeaseId;
      readonly granted: number;
      readonly timeMs?: number | undefined;
    }
  /** Deletes the keys whose deadline is not after `timeMs`, up to these limits (`expire-keys.ts`). */
  | {
      readonly kind: 'expire-keys';
      readonly timeMs: number;
      readonly keysMax: number;
      readonly bytesMax: number;
    }
  /** Deletes this key if its deadline is not after `timeMs`. A request needs that before the next batch does it. */
  | { readonly kind: 'expire-key'; readonly key: ByteString; readonly timeMs: number }
  | LogIn
  /** Ends the login that began with the entry whose index is `login`. */
  | { readonly kind: 'expire-login'; readonly login: number }
  /**
   * Records what is known of a member, so that an empty disk under a known id is noticed, and other nodes find the
   * member.
   */
  | ({ readonly kind: 'member'; readonly node: number } & Member)
  /**
   * Each leader proposes this first (`epoch.ts`). `clockUs` is the leader's time, in microseconds since 1970. The name
   * in `leader` is only for people.
   */
  | {
      readonly kind: 'begin-epoch';
      readonly leader?: string | undefined;
      readonly id: number;
      readonly clockUs: number;
    };

/** The result of applying one entry. */
export type Applied =
  | WriteResult
  | Refused
  | { readonly kind: 'session-opened'; readonly session: number }
  | { readonly kind: 'logged-in'; readonly revision: number }
  | { readonly kind: 'done' };

export type Write = Extract<Command, { kind: 'write' }>;
export type ExpireKeys = Extract<Command, { kind: 'expire-keys' }>;
export type ExpireKey = Extract<Command, { kind: 'expire-key' }>;

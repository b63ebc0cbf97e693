/** The task of a client process. It gets it as JSON in this environment variable. */
export const PLAN = 'HARNESS_CLIENT';

/**
 * `relevo`: our client library. `etcd-api`: a plain gRPC client of etcd's API. `etcd-serializable`: the same,
 * but its reads may be stale, although they are recorded as linearizable. `etcd-go`: etcd's own client for Go.
 * `http`: plain HTTP without TLS, on keys of its own (`http-script.ts`).
 */
export const CLIENT_KINDS = ['relevo', 'etcd-api', 'etcd-serializable', 'etcd-go', 'http'] as const;
export type ClientKind = (typeof CLIENT_KINDS)[number];

/**
 * What a caller does.
 * - `once`: puts new keys, and sometimes reads the last one back.
 * - `counter`: increments a shared key with compare-and-swap.
 * - `register`: gets, puts, deletes and swaps a shared key.
 * - `pair`: writes two shared keys in one transaction, and reads them in one range.
 */
export type SlotKind = 'once' | 'counter' | 'register' | 'pair';

export interface Mix {
  /** Of each client process. Each connection has one caller for each slot. */
  readonly connections: number;
  /** How many slots of each kind. The callers of one slot use the same key. */
  readonly slots: Readonly<Record<SlotKind, number>>;
  /** Each call has one of these time limits. */
  readonly timeoutsMs: readonly number[];
  /** The share of the reads of our client that accept stale data. */
  readonly staleShare: number;
}

/** Caller numbers of the client process `n` begin at `n` times this. */
export const CALLERS_MAX = 10_000;

/** The position in `Case.clients` of the process that has this caller. */
export const clientOf = (caller: number): number => Math.floor(caller / CALLERS_MAX) - 1;

/** The first of these signals makes the callers of a client process rest, and the next makes them continue at once. */
export const REST_SIGNAL = 'SIGUSR2';

export interface ClientPlan {
  readonly name: string;
  /** From 1. */
  readonly number: number;
  readonly kind: ClientKind;
  /** `host:port` each. */
  readonly endpoints: readonly string[];
  /** The folder with the certificate that logs the client in; undefined: no TLS. */
  readonly tlsDirectory: string | undefined;
  /** The address from which the client connects; undefined: the system chooses. */
  readonly address: string | undefined;
  readonly mix: Mix;
  /** The mean time from the start of one call of a caller to the start of its next. */
  readonly turnMs: number;
  readonly seed: number;
  /** The process appends each `RecordedCall` to this file. */
  readonly file: string;
}

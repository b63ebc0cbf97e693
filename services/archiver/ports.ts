/**
 * The calls that the archiver and its readers make to the store, the cluster and the clock.
 * The callers are generators: they yield one call at a time, and their driver sends back the result of the call,
 * or throws `CallFailed` into the generator.
 */
import type { Auth, ByteString, LeaseId, Pair } from '#core/kv/index.js';

export interface StoredFile {
  readonly name: string;
  readonly bytes: number;
}

export interface StoreCalls {
  list(): readonly StoredFile[];
  /**
   * Passes the bytes to `onChunk` while `onChunk` returns true. Returns false if the file does not exist,
   * and the reason if only an operator can make the file readable. The driver starts to fetch the files `ahead`,
   * and forgets all other prefetched files.
   */
  read(
    name: string,
    ahead: readonly string[],
    onChunk: (chunk: Uint8Array) => boolean,
  ): boolean | string;
  /**
   * Never overwrites. Returns false if the file has another content. After a failure, the file may exist. `scratch`
   * uploads `Host.scratch`.
   */
  create(file: StoredFile & { readonly sha256: string }, content: Uint8Array | 'scratch'): boolean;
  remove(names: readonly string[]): void;
}

export interface ClusterIdentity {
  readonly clusterId: string;
  /**
   * A number that changes when Relevo's nodes are wiped or restored. It is null for etcd, whose cluster id can stay the
   * same after a wipe or restore.
   */
  readonly origin: number | null;
  /** The wall clock of the answering proxy, in ms since 1970. */
  readonly clockMs: number;
  /** The commit index of each member of etcd that has reported one, by its name. */
  readonly commitIndexes?: ReadonlyMap<string, number>;
}

export const isEtcd = ({ origin }: ClusterIdentity): boolean => origin === null;

export interface KeySink {
  /** A second call, after a failover, starts the keys again. */
  begin(revision: number): void;
  add(pair: Pair): void;
}

export interface WatchMessage {
  /** A deletion is a tombstone. */
  readonly changes: readonly Pair[];
  readonly revision: number;
  /** True if more changes of the last revision follow. */
  readonly isPartial: boolean;
}

/** The leader's clock at a revision, and the writer. Each field is null if the cluster does not know its value. */
export interface LeaderStamp {
  readonly timeMs: number | null;
  readonly user: string | null;
}

/** All reads are linearizable. A call that needs a compacted revision throws `Compacted`. */
export interface ClusterCalls {
  /** Replaces the connection, and ends its watch. */
  connect(): void;
  identify(): ClusterIdentity;
  readRevision(): number;
  /** Streams the sorted keys of `revision`, or of the newest revision if `revision` is null. */
  copyKeys(revision: number | null, sink: KeySink): void;
  readKey(key: ByteString, revision: number): Pair | null;
  /** Replaces the watch of all keys. */
  watchAfter(revision: number): void;
  /** Returns the next message of the watch, or null after the timeout. */
  receive(timeoutMs: number): WatchMessage | null;
  /** Whether the revisions above `after` and up to `to` have only the records that a proxy hides in etcd. */
  hasOnlyRecords(after: number, to: number): boolean;
  readStamps(
    revisions: readonly { readonly revision: number; readonly key: ByteString }[],
  ): readonly LeaderStamp[];
  /** Returns the granted seconds of these leases, or of all leases if `ids` is null. Ended leases are left out. */
  readLeases(ids: readonly LeaseId[] | null): ReadonlyMap<LeaseId, number>;
  readUsers(): Auth;
}

export interface Calls {
  readonly store: StoreCalls;
  readonly cluster: ClusterCalls;
  /** A stop ends a pause early. */
  readonly clock: { pause(durationMs: number): void };
}

export interface Call {
  readonly port: keyof Calls;
  readonly name: string;
  readonly args: readonly unknown[];
}

export type Steps<Result> = Generator<Call, Result, unknown>;

type ArgsOf<Method> = Method extends (...args: infer Args) => unknown ? Args : never;
type ResultOf<Method> = Method extends (...args: never) => infer Result ? Result : never;

const callerOf = <Port extends keyof Calls>(port: Port) =>
  function* <Name extends keyof Calls[Port] & string>(
    name: Name,
    ...args: ArgsOf<Calls[Port][Name]>
  ): Steps<ResultOf<Calls[Port][Name]>> {
    return (yield { port, name, args }) as ResultOf<Calls[Port][Name]>;
  };

export const store = callerOf('store');
export const cluster = callerOf('cluster');
export const clock = callerOf('clock');

/** For drivers: calls the method that `call` names. */
export function dispatch(ports: Partial<Record<keyof Calls, object>>, call: Call): unknown {
  const port = ports[call.port] as Record<string, (...args: unknown[]) => unknown> | undefined;
  const method = port?.[call.name];
  if (method === undefined) throw new Error(`the driver has no ${call.port}.${call.name}`);
  return method.call(port, ...call.args);
}

/** A later attempt may work. */
export class CallFailed extends Error {}
export class Compacted extends CallFailed {}

/** Runs the steps. If the steps throw an error of `errorClass`, returns that error as the result. */
export function* catching<Result, Caught>(
  errorClass: abstract new (...args: never) => Caught,
  steps: Steps<Result>,
): Steps<Result | Caught> {
  try {
    return yield* steps;
  } catch (error) {
    if (error instanceof errorClass) return error;
    throw error;
  }
}

/** In production, this is SHA-256. */
export interface Hash {
  update(data: Uint8Array | string): Hash;
  digest(encoding: 'hex'): string;
}

/** `ArchiveReport` of admin.proto explains the fields. */
export interface Report {
  readonly isCurrent: boolean;
  readonly hasGap: boolean;
  readonly isDamaged: boolean;
  readonly clocksDiffer: boolean;
  readonly revision: number;
  readonly timeMs: number;
}

/** The ports that answer at once. */
export interface Host {
  /** Milliseconds of a clock that never jumps. */
  now(): number;
  /** Milliseconds since 1970. This clock may be wrong. */
  wallClock(): number;
  readonly createHash: () => Hash;
  /** A local file, which holds a base until it is uploaded. `write` throws `CallFailed`. */
  readonly scratch: { clear(): void; write(chunk: Uint8Array): void };
  log(text: string): void;
  report(report: Report): void;
}

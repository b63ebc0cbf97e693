/** The one kind of row. `rows.ts` lists the rows, and `scenarios.ts` has their turns. */
import type { Load } from './callers.js';

export interface Row {
  readonly name: string;
  readonly title: string;
  readonly load: Load;
  /** What a turn does. Default: it runs the load, and measures the rate. */
  readonly scenario?: 'new-cluster' | 'kill' | 'freeze' | 'restart' | 'replay' | 'rollout';
  /** A Node program makes the calls, with our library or with `etcd3`. Default: the load generator in Go. */
  readonly isNodeProgram?: true;
  /** What the kind `command` runs, for each of the two programs. */
  readonly commands?: Readonly<Record<'relevo' | 'etcdctl', Command>>;
  /** The cluster has TLS and logins. */
  readonly isSecure?: true;
  /** Each system gets the load through its own API for HTTP. */
  readonly isOverHttp?: true;
  /** etcd's own proxy does not serve this. */
  readonly skipsGrpcProxy?: true;
  /** The length of a turn, if the usual one is too short. */
  readonly seconds?: number;
}

export interface Command {
  /** The arguments, with spaces between them. `{file}` is a path on the disk of the clusters. */
  readonly line: string;
  readonly input?: string;
}

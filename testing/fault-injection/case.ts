/** A case of the harness: system, clients, load, faults and checks, as data. */
import type { Need } from './hosts/needs.js';
import type { ClientKind, Mix } from './load/plan.js';

/** `over-etcd`: Relevo's proxies in front of etcd. */
export const SYSTEMS = ['relevo', 'over-etcd', 'etcd'] as const;

/** The kinds of traffic in etcd's robustness tests. */
export type RobustnessTraffic = 'etcd' | 'kubernetes';

export type Settings = Readonly<Record<string, string>>;

/**
 * `Fault` and `Check`: the names that exist. Faults and checks themselves use a case, so this file
 * can't import their lists.
 */
export interface Case<Fault extends string = string, Check extends string = string> {
  readonly about: string;

  readonly system: (typeof SYSTEMS)[number];
  readonly nodes: number;
  /** The additional settings of each proxy in front of etcd. For Relevo, only their number counts. */
  readonly proxies: readonly Settings[];
  /** For all of Relevo's processes. */
  readonly settings: Settings;
  /** The heap limit of Relevo's processes, in MiB; 0: the default of Node. */
  readonly heap: number;
  /** With the need `limits`: the memory of each of Relevo's processes in MiB, and its share of a processor. */
  readonly memory: number;
  readonly cores: number;
  /** Relevo has TLS and users (`systems/users.ts`). */
  readonly isSecure: boolean;
  /** The program of Node for Relevo's processes; empty: that of the harness. */
  readonly node: string;
  /** The program of etcd. */
  readonly etcd: string;
  /** In addition to what the faults need. */
  readonly needs: readonly Need[];

  /** One process for each entry. Empty: the case has no recorded load. */
  readonly clients: readonly ClientKind[];
  /** etcd's robustness tests send this traffic, and judge its answers. They need the store to themselves. */
  readonly robustness: RobustnessTraffic | null;
  readonly mix: Mix;
  /** Calls per second, of all clients together. */
  readonly rate: number;
  /** The load runs for this many seconds before the faults begin. */
  readonly warmUp: number;

  /** These occur in turn before the random faults. */
  readonly firstFaults: readonly Fault[];
  readonly faults: readonly Fault[];
  /**
   * 0: the faults occur one after the other, `runs` times. Otherwise this many occur at once, at random, for `seconds`.
   */
  readonly lanes: number;
  /** Random faults continue after `seconds` until each has occurred. */
  readonly needsEveryFault: boolean;
  /** These occur in turn after the random faults. */
  readonly lastFaults: readonly Fault[];
  readonly runs: number;
  /** The load runs undisturbed for this many seconds before each fault that occurs in turn. */
  readonly gap: number;
  readonly seconds: number;
  readonly seed: number;
  /** For `delete-many`, `busy` and `small-host`: how many small keys are written first. */
  readonly keys: number;
  /** For `busy`: how many processes. */
  readonly busy: number;
  /** For `vanish-*`: the load rests for this many seconds before each fault, and continues when the host is gone. */
  readonly rest: number;
  /** For `fill-quota`: the size of each value, in bytes. */
  readonly value: number;

  readonly checks: readonly Check[];
}

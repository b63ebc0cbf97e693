/**
 * A *behaviour* uses a server through etcd's API, and returns what it saw.
 * It has no expectations of its own: the results of the newest etcd are in `recorded/`, and Relevo must give the same.
 * Add a new one to a file in `areas/`, and return only what is the same in each run.
 */
import type { Json } from '../program.js';
import type { Subject } from './subject.js';

export interface Behaviour {
  /** Unique in its area. It is the key in the record. */
  readonly name: string;
  /** Returns what the client saw. An exception fails the test. */
  run(subject: Subject): Promise<Json>;
  /** It would end an older etcd, or wait for ever there. */
  readonly needsNewest?: true;
  readonly differs?: Difference;
}

/** A result that is left out is the same as etcd's. */
export interface Difference {
  /** The first cell of its row in the table of docs/etcd.md. */
  readonly row: string;
  /** The result on Relevo's nodes. */
  readonly relevo?: Json;
  /** The result through a proxy in front of etcd. */
  readonly over?: Json;
}

export interface Area {
  /** The name of its file, and of its record. */
  readonly name: string;
  /** Asks for a server of its own, which costs some seconds. */
  readonly setup?: Setup;
  readonly behaviours: readonly Behaviour[];
}

export interface Setup {
  /** Flags of etcd. */
  readonly flags?: readonly string[];
  /** The same as settings of Relevo's nodes and proxies. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The number of members or nodes. Default: 1. */
  readonly members?: number;
}

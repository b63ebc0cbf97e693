/** The processes that faults can affect, and the scheduling of later effects. */
import type { SimulatedClient } from '../clients/client.js';
import type { Flooder } from '../clients/flooder.js';
import type { SimulatedNode } from '../node/node.js';
import type { Process, Environment } from '../process.js';
import type { SimulatedProxy } from '../proxy.js';
import type { Random } from '../random.js';
import type { Link } from './cuts.js';
import type { PlannedFault } from './kinds.js';
import type { Losses } from './losses.js';
import type { Operator } from './operator.js';

export type FaultEvent =
  | { readonly type: 'strike'; readonly strike: PlannedFault }
  | { readonly type: 'restart'; readonly process: number }
  | { readonly type: 'resume'; readonly process: number }
  | { readonly type: 'hunted'; readonly process: number; readonly incarnation: number }
  | { readonly type: 'cut'; readonly links: readonly Link[] }
  | { readonly type: 'heal'; readonly links: readonly Link[] }
  | { readonly type: 'break'; readonly stream: number }
  | { readonly type: 'unclog'; readonly links: readonly Link[] }
  | { readonly type: 'disk-well'; readonly process: number }
  /** A fault that waits for its moment looks again, unless the faults are over. */
  | { readonly type: 'poll'; readonly run: () => void }
  /** Replaces a node's directory with an older copy. */
  | {
      readonly type: 'older-disk';
      readonly process: number;
      readonly files: readonly (readonly [string, Uint8Array])[];
    }
  /** Checks whether the node has recovered the entries that its older disk lacked. */
  | { readonly type: 'regained'; readonly process: number };

/** The processes that faults can affect, and what is known about them. */
export interface Targets {
  /** The nodes that are in service. */
  readonly nodes: readonly SimulatedNode[];
  readonly proxies: readonly SimulatedProxy[];
  readonly clients: readonly SimulatedClient[];
  /** Their links fail like all others, but they do not crash. */
  readonly etcdClients: readonly Process[];
  /** This is null if this world has no flooder. */
  readonly flooder: Flooder | null;
  readonly losses: Losses;
  /** Ignores everything that the node had on its disk. */
  lost(node: SimulatedNode): void;
  readonly operator: Operator;
  /** Whether the other nodes know its directory. Then they notice if it returns with another one. */
  isKnown(node: SimulatedNode): boolean;
}

const POLL_MS = 10;

export class FaultContext {
  constructor(
    readonly world: Environment,
    readonly targets: Targets,
    readonly add: (delayMs: number, event: FaultEvent) => void,
  ) {}

  everybody(): readonly Process[] {
    const { nodes, proxies, clients, etcdClients } = this.targets;
    return [...nodes, ...proxies, ...clients, ...etcdClients];
  }

  /** Returns null if the process is no longer in service. */
  process(number: number): Process | null {
    return this.everybody().find((process) => process.number === number) ?? null;
  }

  /** Returns a leader; any node if there is none. */
  leader(random: Random): SimulatedNode {
    const { nodes } = this.targets;
    const leaders = nodes.filter((node) => node.isUp && node.replica?.raft.role === 'leader');
    return random.pick(leaders.length > 0 ? leaders : nodes);
  }

  /** Crashes a process. It restarts after `downMs` on average. */
  crash(process: Process, random: Random, downMs = 800): void {
    if (process.state === 'down') return;
    process.crash('crashes');
    this.add(random.exponential(downMs), { type: 'restart', process: process.number });
  }

  /** Calls `strike` once, when a running node meets the condition. The end of the faults ends the wait. */
  whenNode(isReady: (node: SimulatedNode) => boolean, strike: (node: SimulatedNode) => void): void {
    const ready = this.targets.nodes.find((node) => node.isUp && isReady(node));
    if (ready !== undefined) strike(ready);
    else this.add(POLL_MS, { type: 'poll', run: () => this.whenNode(isReady, strike) });
  }

  readonly say = (what: string): void => {
    this.world.trace.say(this.world.now, 'world', what);
  };
}

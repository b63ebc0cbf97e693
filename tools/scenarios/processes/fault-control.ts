/**
 * Injects the faults of a scenario into the links, timers and disks of real nodes, through their service `Observer`.
 * The nodes must run the entry point that allows fault injection (services/node/process/faults).
 */
import type { InflictRequest } from '#proto/generated/relevo/v1/observe.js';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import type { StageAction, StageResult } from '#simulator/scenarios/index.js';
import type { Cluster } from '../../cluster/index.js';

export type FaultAction = Extract<
  StageAction,
  { readonly type: 'isolate' | 'expire' | 'cut' | 'heal-link' | 'disk' | 'heal' }
>;

type Fault = NonNullable<InflictRequest['fault']>;

/** Scenarios end their faults themselves. This limit is for interrupted ones. */
const FAULT_DURATION_MS = 600_000;

export class FaultControl {
  readonly #observers: ReadonlyMap<number, NodeObserver>;
  readonly #nodes: Cluster['nodes'];

  constructor({ nodes }: Cluster) {
    this.#nodes = nodes;
    this.#observers = new Map(
      nodes.map(({ id, address }) => [id, new NodeObserver(address, null)]),
    );
  }

  async inflict(action: FaultAction): Promise<StageResult> {
    try {
      for (const [node, fault] of this.#toRequests(action)) {
        await this.#observers.get(node)?.inflict(fault, FAULT_DURATION_MS);
      }
      return { ok: true };
    } catch (error) {
      return { ok: false, reason: error instanceof Error ? error.message : String(error) };
    }
  }

  close(): void {
    for (const observer of this.#observers.values()) observer.close();
  }

  /** Returns the requests that carry out an action, each with the id of the node that receives it. */
  #toRequests(action: FaultAction): readonly (readonly [number, Fault])[] {
    switch (action.type) {
      case 'expire':
        return [[action.node, { $case: 'expireTimer', value: {} }]];
      case 'cut':
      case 'heal-link':
        return [[action.from, linkFault(action.to, action.type === 'cut')]];
      case 'isolate':
        return this.#runningNodes()
          .filter((id) => id !== action.node)
          .flatMap((id) => [
            [action.node, linkFault(id, true)] as const,
            [id, linkFault(action.node, true)] as const,
          ]);
      case 'disk':
        return [[action.node, { $case: 'breakDisk', value: { how: action.how } }]];
      case 'heal':
        return this.#runningNodes().map((id) => [id, { $case: 'heal', value: {} }] as const);
    }
  }

  #runningNodes(): readonly number[] {
    return this.#nodes.filter(({ process }) => process.state === 'running').map(({ id }) => id);
  }
}

function linkFault(to: number, cut: boolean): Fault {
  return { $case: 'cutLink', value: { to, cut } };
}

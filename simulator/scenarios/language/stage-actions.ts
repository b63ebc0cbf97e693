/** Converts a statement about nodes, links or disks to actions of a stage. */
import type { NameResolver } from './name-resolver.js';
import type { MomentKind } from './record.js';
import type { StageAct, View } from './stage.js';
import type { Action, NodeAction } from './syntax.js';

type Deed = Exclude<Action, { readonly type: 'call' | 'fill' | 'wait' | 'until' | 'expect' }>;

export interface StageActions {
  readonly acts: readonly StageAct[];
  /** The name of the node, or empty. */
  readonly name: string;
  readonly kind: MomentKind;
  readonly description: string;
}

const KINDS: Readonly<Record<NodeAction, MomentKind>> = {
  kill: 'kill',
  stop: 'kill',
  'lose-power': 'kill',
  start: 'start',
  pause: 'pause',
  resume: 'start',
  wipe: 'fault',
  isolate: 'fault',
  expire: 'fault',
  transfer: 'fault',
};

/** Returns a text if the action is not possible: the reason. */
export function stageActionsOf(
  action: Deed,
  view: View,
  resolver: NameResolver,
): StageActions | string {
  switch (action.type) {
    case 'heal':
      return {
        acts: [{ type: 'heal' }],
        name: '',
        kind: 'fault',
        description: 'all faults are removed',
      };
    case 'link': {
      const { cut, both } = action;
      const [from, to] = [resolver.find(action.from, view), resolver.find(action.to, view)];
      if (from === null || to === null) return 'one of the two nodes is not known';
      const type = cut ? 'cut' : 'mend';
      const there: StageAct = { type, from: from.id, to: to.id };
      const back: StageAct = { type, from: to.id, to: from.id };
      const description = `${from.name} ${both ? 'and' : 'to'} ${to.name}: ${cut ? 'cut' : 'restored'}`;
      return { acts: both ? [there, back] : [there], name: from.name, kind: 'fault', description };
    }
    case 'disk': {
      const node = resolver.find(action.node, view);
      if (node === null) return `${action.node} is not known`;
      const { how } = action;
      const description = `${node.name}'s disk ${how}`;
      return {
        acts: [{ type: 'disk', node: node.id, how }],
        name: node.name,
        kind: 'fault',
        description,
      };
    }
    case 'node': {
      const { deed } = action;
      const node = resolver.find(action.node, view);
      if (node === null)
        return action.node === 'leader' ? 'nobody leads' : `${action.node} is not known`;
      return {
        acts: [actOf(deed, node.id)],
        name: node.name,
        kind: KINDS[deed],
        description: node.name,
      };
    }
  }
}

function actOf(deed: NodeAction, node: number): StageAct {
  switch (deed) {
    case 'expire':
      return { type: 'expire', node, timer: 'election' };
    case 'transfer':
      return { type: 'transfer', to: node };
    default:
      return { type: deed, node };
  }
}

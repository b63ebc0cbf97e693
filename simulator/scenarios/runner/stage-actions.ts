/**
 * Converts a statement about nodes, links or disks to actions of a stage (stage.ts), for the interpreter. A statement
 * names nodes and may cover both directions of a link. An action has node ids, and does one thing.
 */
import type { Command, NodeAction } from '../language/syntax.js';
import type { NameResolver } from './name-resolver.js';
import type { MomentKind } from './record.js';
import type { StageAction, View } from './stage.js';

/** A statement that changes nodes, links or disks. */
export type FaultCommand = Exclude<
  Command,
  { readonly type: 'call' | 'fill' | 'wait' | 'until' | 'expect' }
>;

/** The actions of a statement, and how the record of the run shows them. */
export interface StageActions {
  readonly actions: readonly StageAction[];
  /** The name of the node, or empty. */
  readonly name: string;
  readonly kind: MomentKind;
  readonly description: string;
}

const MOMENT_KINDS: Readonly<Record<NodeAction, MomentKind>> = {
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

/** Returns the actions, or the reason as a string if a node cannot be found. */
export function toStageActions(
  command: FaultCommand,
  view: View,
  resolver: NameResolver,
): StageActions | string {
  switch (command.type) {
    case 'heal':
      return {
        actions: [{ type: 'heal' }],
        name: '',
        kind: 'fault',
        description: 'all faults are removed',
      };
    case 'link': {
      const { cut, both } = command;
      const [from, to] = [resolver.find(command.from, view), resolver.find(command.to, view)];
      if (from === null || to === null) return 'one of the two nodes is not known';
      const type = cut ? 'cut' : 'heal-link';
      const forward: StageAction = { type, from: from.id, to: to.id };
      const backward: StageAction = { type, from: to.id, to: from.id };
      const description = `${from.name} ${both ? 'and' : 'to'} ${to.name}: ${cut ? 'cut' : 'restored'}`;
      return {
        actions: both ? [forward, backward] : [forward],
        name: from.name,
        kind: 'fault',
        description,
      };
    }
    case 'disk': {
      const node = resolver.find(command.node, view);
      if (node === null) return `${command.node} is not known`;
      const { how } = command;
      const description = `${node.name}'s disk ${how}`;
      return {
        actions: [{ type: 'disk', node: node.id, how }],
        name: node.name,
        kind: 'fault',
        description,
      };
    }
    case 'node': {
      const { verb } = command;
      const node = resolver.find(command.node, view);
      if (node === null)
        return command.node === 'leader' ? 'nobody leads' : `${command.node} is not known`;
      return {
        actions: [toNodeAction(verb, node.id)],
        name: node.name,
        kind: MOMENT_KINDS[verb],
        description: node.name,
      };
    }
  }
}

function toNodeAction(verb: NodeAction, node: number): StageAction {
  switch (verb) {
    case 'expire':
      return { type: 'expire', node, timer: 'election' };
    case 'transfer':
      return { type: 'transfer', to: node };
    default:
      return { type: verb, node };
  }
}

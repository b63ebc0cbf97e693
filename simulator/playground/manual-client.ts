/** A client that sends requests on command, through one endpoint: the proxy or a node. */
import type { Settlement } from '../../services/client/core/session.js';
import { answerOf } from '../cluster/clients/actions.js';
import { ClientProcess } from '../cluster/clients/client-process.js';
import type { Action, Answer } from '../cluster/oracle/history.js';
import type { Process, Environment } from '../cluster/process.js';
import { ONCE } from '../cluster/state-machines.js';
import type { Asked } from './types.js';

/** Called once, when the call is over. `answer` null: it failed. */
export type Done = (settlement: Settlement, answer: Answer | null) => void;

export class ManualClient extends ClientProcess {
  private readonly pending = new Map<number, { readonly action: Action; readonly done: Done }>();

  constructor(world: Environment, number: number, name: string, endpoint: Process) {
    super(world, number, name, 1, [endpoint]);
  }

  call(action: Action, { timeoutMs = 0, once = false }: Omit<Asked, 'via'>, done: Done): void {
    this.pending.set(this.nextId, { action, done });
    this.ask(action, once && action.kind !== 'get' ? ONCE : null, timeoutMs);
    this.plan();
  }

  protected settle(callId: number, settlement: Settlement): void {
    const asked = this.pending.get(callId);
    if (asked === undefined) return;
    this.pending.delete(callId);
    asked.done(settlement, settlement.outcome === 'ok' ? answerOf(asked.action, settlement) : null);
  }

  /** This client has no timers. */
  protected timerDue(): void {
    return;
  }
}

/**
 * A simulated client that sends a request only when the user asks for one. The playground has one for the proxy and one
 * for each node, so that the user can choose where a request goes.
 */
import type { Settlement } from '#library/session/session.js';
import { answerOf } from '../cluster/clients/actions.js';
import { ClientProcess } from '../cluster/clients/client-process.js';
import type { Action, Answer } from '../cluster/oracle/history.js';
import type { Environment, Process } from '../cluster/process.js';
import { ONCE } from '../cluster/state-machines.js';
import type { RequestOptions } from './types.js';

/** Is called once, when the call has ended. `answer` is null if it has failed. */
export type OnDone = (settlement: Settlement, answer: Answer | null) => void;

export class ManualClient extends ClientProcess {
  private readonly pending = new Map<
    number,
    { readonly action: Action; readonly onDone: OnDone }
  >();

  constructor(world: Environment, number: number, name: string, endpoint: Process) {
    super(world, number, name, 1, [endpoint]);
  }

  /** Sends a request. A `timeoutMs` of 0 means the default of the session. */
  call(
    action: Action,
    { timeoutMs = 0, once = false }: Omit<RequestOptions, 'via'>,
    onDone: OnDone,
  ): void {
    this.pending.set(this.nextId, { action, onDone });
    this.ask(action, once && action.kind !== 'get' ? ONCE : null, timeoutMs);
    this.plan();
  }

  protected settle(callId: number, settlement: Settlement): void {
    const request = this.pending.get(callId);
    if (request === undefined) return;
    this.pending.delete(callId);
    request.onDone(
      settlement,
      settlement.outcome === 'ok' ? answerOf(request.action, settlement) : null,
    );
  }
}

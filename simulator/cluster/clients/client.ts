/** A client process with several callers. They draw random actions, and share one session. */
import type { Settlement } from '#library/session/session.js';
import { answerOf } from './actions.js';
import { ClientProcess } from './client-process.js';
import { PropertyBroken } from '../invariants/broken.js';
import type { HistoryCall, History } from '../oracle/history.js';
import type { Process, Environment, Timer } from '../process.js';
import type { Workload } from './workload.js';

interface Caller {
  readonly number: number;
  call: HistoryCall | null;
  /** The newest revision that the caller has received. */
  revision: number;
}

/** An observer of the answers. */
export interface ClientObserver {
  newestRevision(): number;
  acknowledged(call: HistoryCall, requestId: string | null): void;
}

const REPEATS_MAX = 3;
/** The mean pause of a caller that may not call, ms. With its usual pause, it would cause most events of a run. */
const IDLE_MS = 200;

export class SimulatedClient extends ClientProcess {
  /** While this is true, the callers make new calls. */
  calling = true;
  private readonly callers: readonly Caller[];
  /** The waiting callers by the session's call id. */
  private readonly pending = new Map<number, Caller>();

  constructor(
    world: Environment,
    number: number,
    name: string,
    clockRate: number,
    endpoints: readonly Process[],
    private readonly workload: Workload,
    private readonly history: History,
    private readonly watch: ClientObserver,
    private readonly onlyReads = false,
  ) {
    super(world, number, name, clockRate, endpoints);
    const { callersPerClient, readersPerNode } = world.plan;
    this.callers = Array.from(
      { length: onlyReads ? readersPerNode : callersPerClient },
      (_, i) => ({
        number: number * 100 + i,
        call: null,
        revision: 0,
      }),
    );
  }

  get busy(): boolean {
    return this.callers.some(({ call }) => call !== null);
  }

  get isWriting(): boolean {
    return this.callers.some(({ call }) => call !== null && call.action.kind !== 'get');
  }

  protected override boot(): void {
    super.boot();
    for (const caller of this.callers) this.pause(caller);
  }

  protected override die(): void {
    super.die();
    this.pending.clear();
    for (const caller of this.callers) this.conclude(caller, 'unknown', 'the client crashed');
  }

  protected override timerDue(timer: Timer): void {
    if (timer.kind === 'call') this.callNext(timer.caller);
  }

  private pause(caller: Caller): void {
    const { thinkMs, readerThinkMs } = this.world.plan;
    const pauseMs = this.onlyReads ? readerThinkMs : thinkMs;
    const wait = this.random.exponential(this.calling ? pauseMs : IDLE_MS);
    const timer = { kind: 'call', caller: this.callers.indexOf(caller) } as const;
    this.world.schedule(this, wait, { type: 'timer', timer });
  }

  private callNext(index: number): void {
    const caller = this.callers[index];
    if (caller === undefined || caller.call !== null) return;
    const action = this.calling ? this.workload.next(caller.revision, this.onlyReads) : null;
    if (action === null) {
      this.pause(caller);
      return;
    }
    caller.call = this.history.invoke(caller.number, action, this.world.now);
    this.askFor(caller, caller.call, null);
  }

  private askFor(
    caller: Caller,
    { action }: HistoryCall,
    requestId: Settlement['requestId'],
  ): void {
    this.pending.set(this.nextId, caller);
    this.ask(action, requestId);
  }

  protected settle(callId: number, settlement: Settlement): void {
    const caller = this.pending.get(callId);
    const call = caller?.call;
    if (caller === undefined || call === null || call === undefined) {
      throw new Error(`${this.name}: call ${String(callId)} was settled twice or never made`);
    }
    this.pending.delete(callId);
    this.detail(
      () => `call ${String(callId)} ${settlement.outcome} ${JSON.stringify(settlement.requestId)}`,
    );
    this.world.count(`call ${settlement.outcome}`);
    if (settlement.outcome === 'ok') this.answered(caller, call, settlement);
    else this.failed(caller, call, settlement);
  }

  private answered(
    caller: Caller,
    call: HistoryCall,
    settlement: Settlement & { outcome: 'ok' },
  ): void {
    if (settlement.messages.length > 0) this.world.count('answer in parts');
    call.answer = answerOf(call.action, settlement);
    call.newestRevision = this.watch.newestRevision();
    caller.revision = Math.max(caller.revision, call.answer.revision);
    const { requestId } = settlement;
    const name =
      requestId === null ? null : `${String(requestId.session)}:${String(requestId.sequence)}`;
    this.watch.acknowledged(call, name);
    this.conclude(caller, 'ok', '');
  }

  private failed(
    caller: Caller,
    call: HistoryCall,
    settlement: Exclude<Settlement, { outcome: 'ok' }>,
  ): void {
    const { outcome, code, requestId } = settlement;
    if (code === 'answer-forgotten' && call.repeats === 0) {
      throw new PropertyBroken(
        'exactly once',
        `${this.name} awaits an answer that its session has forgotten`,
      );
    }
    if (outcome === 'unknown' && requestId !== null && this.mayRepeat(call)) {
      call.repeats += 1;
      this.world.count('write repeated under its number');
      this.askFor(caller, call, requestId);
    } else if (outcome === 'unknown' || call.repeats > 0) {
      // If the outcome of the first attempt is unknown, a refused repetition does not change that.
      this.conclude(caller, 'unknown', code);
    } else {
      this.conclude(caller, 'none', code);
    }
  }

  private mayRepeat(call: HistoryCall): boolean {
    return call.repeats < REPEATS_MAX && this.random.chance(0.6);
  }

  private conclude(caller: Caller, outcome: 'ok' | 'none' | 'unknown', code: string): void {
    const { call } = caller;
    if (call === null) return;
    caller.call = null;
    this.history.settle(call, outcome, code, this.world.now);
    this.workload.settled(call);
    if (this.state !== 'down') this.pause(caller);
  }
}

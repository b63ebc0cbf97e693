/** A client of etcd's API. What it does is written as scripts: generators that wait for responses and timers. */
import { METHODS, type MethodName, type NewRequest } from '#core/api/methods.js';
import { encode, type MessageType } from '#core/protobuf/index.js';
import type { Failure, Result } from '#services/proxy/api/index.js';
import { OwnUser } from '#services/proxy/over-etcd/own-user.js';
import { Process, type Environment, type Signal, type WireMessage } from '../process.js';
import type { Random } from '../random.js';
import { passwordOf, type UserName } from './users.js';

export type Script<Value = void> = Generator<(resume: (value: unknown) => void) => void, Value>;

/** `start` must call `resume` once, in a later event. */
export function* waitFor<Value>(start: (resume: (value: Value) => void) => void): Script<Value> {
  return (yield start) as Value;
}

export interface CallListener {
  /** `OpenCall.read` must follow, or the proxy soon stops sending. */
  response(data: Uint8Array): void;
  /** Not called after `OpenCall.cancel`. */
  ended(failure: Failure | null): void;
}

export interface OpenCall {
  send(request: Uint8Array): void;
  read(): void;
  /** It sends no further request. */
  endRequests(): void;
  cancel(): void;
}

interface CallState {
  readonly listener: CallListener;
  /** Until the stream is open; then null. */
  unsent: WireMessage[] | null;
}

export interface ClientSetup {
  readonly world: Environment;
  readonly number: number;
  readonly name: string;
  readonly proxies: readonly (Process & { readonly cutOffUntil: number })[];
  readonly random: Random;
}

/** When a client cancels a call that should not take long, ms. */
const PATIENCE_MS = 5_000;
const LOST: Failure = { outcome: 'unknown', code: 'connection-lost', message: 'the stream ended' };
const GIVEN_UP: Failure = { outcome: 'unknown', code: 'cancelled', message: 'it took too long' };

export function encoded<Name extends MethodName>(
  method: Name,
  request: NewRequest<Name>,
): Uint8Array {
  const type: MessageType = METHODS[method].request;
  return encode(type, request);
}

export abstract class ApiClient extends Process {
  /** While this is true, it begins new work. */
  calling = true;
  /** The run goes on until this is false. */
  busy = true;
  /** The login token of its last request, or an empty string. */
  protected token = '';
  protected readonly proxies: ClientSetup['proxies'];
  /** The open calls, by the id of their stream. */
  private readonly calls = new Map<number, CallState>();
  /** The production code with which a proxy logs in at etcd. */
  private readonly user: OwnUser;

  constructor({ world, number, name, proxies, random }: ClientSetup, user: UserName) {
    super(world, number, name, 1, random);
    this.proxies = proxies;
    this.user = new OwnUser({ name: user, password: passwordOf(user) });
  }

  /** It is busy until this has ended. */
  protected abstract work(): Script;

  accept(): WireMessage | null {
    return null;
  }

  protected boot(): void {
    this.run(this.work(), () => (this.busy = false));
  }

  protected die(): void {
    throw new Error(`no fault may crash ${this.name}`);
  }

  protected tick(): void {
    this.say('has nothing to do by itself');
  }

  protected deadline(): number {
    return Infinity;
  }

  protected run(script: Script, done: () => void = () => undefined): void {
    const resume = (value?: unknown): void => {
      const next = script.next(value);
      if (next.done === true) done();
      else next.value(resume);
    };
    resume();
  }

  protected *pause(ms: number): Script {
    yield* waitFor((resume) => this.after(ms, () => resume(null)));
  }

  /** Begins a call at one of the proxies. */
  protected open(method: MethodName, token: string, listener: CallListener): OpenCall {
    const { network } = this.world;
    const { number: proxy } = this.random.pick(this.proxies);
    const greeting = { type: 'call', method, token } as const;
    const stream = network.dial('envelope', this.number, proxy, greeting, this.world.now);
    const call: CallState = { listener, unsent: [] };
    this.calls.set(stream, call);
    this.detail(() => `calls ${method} on stream ${stream}`);
    const send = (message: WireMessage): void => {
      if (call.unsent === null) network.send(stream, 0, message, this.world.now);
      else call.unsent.push(message);
    };
    return {
      send: (data) => send({ type: 'call-data', data }),
      read: () => send({ type: 'call-read' }),
      endRequests: () => send({ type: 'call-end', failure: null }),
      cancel: () => this.close(stream),
    };
  }

  /**
   * Makes a call, and returns its first response. It is cancelled after `patienceMs`, unless the faults have ended by
   * then: from then on, every call must end by itself.
   */
  protected *callWith(
    token: string,
    method: MethodName,
    request: Uint8Array,
    patienceMs = PATIENCE_MS,
  ): Script<Result> {
    return yield* waitFor<Result>((resume) => {
      let isOver = false;
      const end = (result: Result): void => {
        if (isOver) return;
        isOver = true;
        call.cancel();
        this.detail(() => `${method}: ${result.outcome === 'ok' ? 'ok' : result.code}`);
        resume(result);
      };
      const call = this.open(method, token, {
        response: (payload) => end({ outcome: 'ok', payload }),
        ended: (failure) => end(failure ?? this.unanswered(method)),
      });
      call.send(request);
      this.after(patienceMs, () => {
        if (!this.world.isCalm) end(GIVEN_UP);
      });
    });
  }

  /**
   * The same as its user, who logs in when that is asked for. `onAttempt`: called before the
   * request is sent, each time.
   */
  protected *call(
    method: MethodName,
    request: Uint8Array,
    patienceMs = PATIENCE_MS,
    onAttempt?: () => void,
  ): Script<Result> {
    const steps = this.user.steps();
    let failure = LOST;
    for (let next = steps.next(); ;) {
      if (next.done === true) return { outcome: 'ok', payload: next.value };
      const step = next.value;
      let result: Result;
      if (step.type === 'request') {
        this.token = step.token;
        onAttempt?.();
        result = yield* this.callWith(step.token, method, request, patienceMs);
        if (result.outcome !== 'ok') failure = result;
      } else {
        if (this.token !== '') this.world.count('etcd login: renewed');
        result = yield* this.callWith('', 'Authenticate', step.request);
      }
      try {
        next = result.outcome === 'ok' ? steps.next(result.payload) : steps.throw(result.message);
      } catch (error) {
        if (typeof error !== 'string') throw error;
        // That of the request, also if the login has failed.
        return failure;
      }
    }
  }

  protected take(signal: Exclude<Signal, { type: 'wake' }>): void {
    if (signal.type === 'timer' && signal.timer.kind === 'callback') signal.timer.run();
    if (!('stream' in signal)) return;
    const { id } = signal.stream;
    const call = this.calls.get(id);
    if (call === undefined) return;
    if (signal.type === 'opened') {
      for (const message of call.unsent ?? [])
        this.world.network.send(id, 0, message, this.world.now);
      call.unsent = null;
    } else if (signal.type === 'ended') {
      this.calls.delete(id);
      call.listener.ended(call.unsent === null ? LOST : { ...LOST, outcome: 'not-done' });
    } else for (const message of signal.messages) this.receive(id, message);
  }

  private receive(stream: number, message: WireMessage): void {
    const listener = this.calls.get(stream)?.listener;
    if (message.type === 'call-data') listener?.response(message.data);
    else if (message.type === 'call-end') {
      this.close(stream);
      listener?.ended(message.failure);
    }
  }

  private close(stream: number): void {
    if (this.calls.delete(stream)) this.world.network.close(stream, 0, this.world.now);
  }

  private unanswered(method: MethodName): never {
    throw new Error(`${this.name}: ${method} has ended without a response and without an error`);
  }
}

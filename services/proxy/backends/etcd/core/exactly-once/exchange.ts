/**
 * Runs a protocol at the member to which the write was last sent. Only one call counts at a time. If the write moves to another
 * member, the call at the old one counts as lost, whatever becomes of it. So the protocols have no concurrency.
 */
import {
  UNKNOWN,
  type CallResult,
  type Member,
  type Protocol,
  type Reply,
  type Step,
  type Unknown,
} from './types.js';

const MOVED = { type: 'lost', error: null } as const;

/** The requests that wait at one member. */
interface Visit<Result> {
  readonly member: Member;
  readonly replies: Reply<Result | Unknown>[];
}

export class Exchange<Result> {
  readonly #protocol: Protocol<Result | Unknown>;
  /** The next call, or the result. */
  #next: IteratorResult<Step, Result | Unknown>;
  /** Null: no call that counts is in flight. */
  #visit: Visit<Result> | null = null;

  constructor(protocol: Protocol<Result | Unknown>) {
    this.#protocol = protocol;
    this.#next = this.#resume();
  }

  send(member: Member, reply: Reply<Result | Unknown>): void {
    if (this.#visit !== null && this.#next.done !== true) {
      if (this.#visit.member === member || this.#next.value.isUnguarded === true) {
        this.#visit.replies.push(reply);
        return;
      }
      this.#next = this.#resume(MOVED);
    }
    this.#continue({ member, replies: [reply] });
  }

  /** The protocol makes no further call. Its result stays; without one, the outcome is unknown. */
  end(): void {
    this.#visit = null;
    if (this.#next.done !== true) this.#next = this.#protocol.return(UNKNOWN);
  }

  #continue(visit: Visit<Result>): void {
    const next = this.#next;
    this.#visit = next.done === true ? null : visit;
    if (next.done === true) for (const reply of visit.replies) reply(next.value);
    else visit.member.call(next.value, (result) => this.#take(visit, result));
  }

  #take(visit: Visit<Result>, result: CallResult): void {
    if (this.#visit !== visit) {
      // Not earlier: the router takes any reply as a sign that the member answers.
      for (const reply of visit.replies) reply(MOVED);
      return;
    }
    this.#visit = null;
    this.#next = this.#resume(result);
    if (result.type !== 'lost' || this.#next.done === true) this.#continue(visit);
    else for (const reply of visit.replies) reply(result);
  }

  /** A message that the codec can't read ends this write, and nothing else. */
  #resume(...result: [] | [CallResult]): IteratorResult<Step, Result | Unknown> {
    try {
      return this.#protocol.next(...result);
    } catch (error) {
      return { done: true, value: { type: 'unknown', error } };
    }
  }
}

/** Makes a call until etcd answers it. `wasLost`: an earlier attempt may have been applied, or may be applied later. */
export function* repeat(step: Step): Protocol<{
  readonly result: Exclude<CallResult, { type: 'lost' }>;
  readonly wasLost: boolean;
}> {
  for (let wasLost = false; ; wasLost = true) {
    const result = yield step;
    if (result.type !== 'lost') return { result, wasLost };
  }
}

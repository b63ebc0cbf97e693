/**
 * Runs the protocol of one write: a generator that yields calls to etcd, and gets their results (protocols.ts). The
 * session has one exchange for each write, and calls `send` whenever the router sends or retries it.
 *
 * Only one call counts at a time. If the write moves to another member, the call at the old one counts as lost,
 * whatever its result. So the protocols need not handle concurrency.
 */
import {
  UNKNOWN,
  type CallResult,
  type Member,
  type Protocol,
  type Reply,
  type Step,
  type WriteResult,
} from './types.js';

const MOVED = { type: 'lost', error: null } as const;

/** The member that has the write, and the callbacks of the router's attempts that wait for it. */
interface Assignment {
  readonly member: Member;
  readonly replies: Reply<WriteResult>[];
}

export class Exchange {
  readonly #protocol: Protocol<WriteResult>;
  /** The next call, or the result. */
  #next: IteratorResult<Step, WriteResult>;
  /** This is null while no call that counts is in flight. */
  #assignment: Assignment | null = null;

  constructor(protocol: Protocol<WriteResult>) {
    this.#protocol = protocol;
    this.#next = this.#resume();
  }

  /**
   * Continues the protocol at this member, and calls `reply` once. It joins the call in flight if that is at the same
   * member, or must not be repeated.
   */
  send(member: Member, reply: Reply<WriteResult>): void {
    if (this.#assignment !== null && this.#next.done !== true) {
      if (this.#assignment.member === member || this.#next.value.isUnguarded === true) {
        this.#assignment.replies.push(reply);
        return;
      }
      this.#next = this.#resume(MOVED);
    }
    this.#continue({ member, replies: [reply] });
  }

  /** Stops the protocol. If it has no result yet, the outcome is unknown. */
  end(): void {
    this.#assignment = null;
    if (this.#next.done !== true) this.#next = this.#protocol.return(UNKNOWN);
  }

  #continue(assignment: Assignment): void {
    const next = this.#next;
    this.#assignment = next.done === true ? null : assignment;
    if (next.done === true) for (const reply of assignment.replies) reply(next.value);
    else assignment.member.call(next.value, (result) => this.#receiveResult(assignment, result));
  }

  #receiveResult(assignment: Assignment, result: CallResult): void {
    if (this.#assignment !== assignment) {
      // The write has moved. These replies had to wait until now, because the router takes any reply as a
      // sign that the member works.
      for (const reply of assignment.replies) reply(MOVED);
      return;
    }
    this.#assignment = null;
    this.#next = this.#resume(result);
    // After a lost call, the protocol pauses until the router retries the write.
    if (result.type !== 'lost' || this.#next.done === true) this.#continue(assignment);
    else for (const reply of assignment.replies) reply(result);
  }

  /** Runs the protocol to its next call. An error, such as a malformed message, ends only this write. */
  #resume(...result: [] | [CallResult]): IteratorResult<Step, WriteResult> {
    try {
      return this.#protocol.next(...result);
    } catch (error) {
      return { done: true, value: { type: 'unknown', error } };
    }
  }
}

/** Repeats a call until etcd answers. With `wasLost`, an earlier attempt may have been applied, or may still be. */
export function* repeat(step: Step): Protocol<{
  readonly result: Exclude<CallResult, { type: 'lost' }>;
  readonly wasLost: boolean;
}> {
  for (let wasLost = false; ; wasLost = true) {
    const result = yield step;
    if (result.type !== 'lost') return { result, wasLost };
  }
}

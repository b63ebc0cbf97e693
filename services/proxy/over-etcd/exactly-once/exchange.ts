/**
 * Runs the protocol of one write: a generator that yields calls to etcd, and gets their results (protocols.ts). The
 * session has one exchange for each write, and calls `send` whenever the router sends or retries that write.
 *
 * Only one call is active at a time. If the router retries at another member, the old call is treated as *lost*: its
 * result is ignored, and etcd may or may not apply it. So the protocols need not handle concurrency.
 */
import { check } from '#core/invariants/checks.js';
import {
  UNKNOWN,
  type CallResult,
  type Member,
  type Protocol,
  type Reply,
  type Step,
  type WriteResult,
} from './types.js';

const LOST_BY_FAILOVER = { type: 'lost', error: null } as const;

/** The member that has the write, and the callbacks of the router's attempts that wait for the write's result. */
interface Assignment {
  readonly member: Member;
  readonly replies: Reply<WriteResult>[];
}

export class Exchange {
  readonly #protocol: Protocol<WriteResult>;
  /** The next call, or the result. */
  #next: IteratorResult<Step, WriteResult>;
  /** The assignment of the active call, or null while no active call is in flight. */
  #assignment: Assignment | null = null;

  constructor(protocol: Protocol<WriteResult>) {
    this.#protocol = protocol;
    this.#next = this.#advanceProtocol();
  }

  /**
   * Continues the protocol at this member, and calls `reply` once. If the active call is at the same member, or is
   * unsafe to repeat (`isUnguarded`), `reply` waits for that call instead.
   */
  send(member: Member, reply: Reply<WriteResult>): void {
    if (this.#assignment !== null && this.#next.done !== true) {
      if (this.#assignment.member === member || this.#next.value.isUnguarded === true) {
        this.#assignment.replies.push(reply);
        return;
      }
      this.#next = this.#advanceProtocol(LOST_BY_FAILOVER);
    }
    this.#callOrFinish({ member, replies: [reply] });
  }

  /** Stops the protocol. If it has no result yet, the outcome is unknown. */
  end(): void {
    this.#assignment = null;
    if (this.#next.done !== true) this.#next = this.#protocol.return(UNKNOWN);
  }

  checkAtRest(): void {
    check(
      'a write has its result, and no call',
      this.#next.done === true && this.#assignment === null,
    );
  }

  #callOrFinish(assignment: Assignment): void {
    const next = this.#next;
    this.#assignment = next.done === true ? null : assignment;
    if (next.done === true) for (const reply of assignment.replies) reply(next.value);
    else assignment.member.call(next.value, (result) => this.#receiveResult(assignment, result));
  }

  #receiveResult(assignment: Assignment, result: CallResult): void {
    if (this.#assignment !== assignment) {
      // The write has moved to another member, or has ended. The old attempts get their replies only now, because the
      // router treats any reply as proof that the old member is healthy.
      for (const reply of assignment.replies) reply(LOST_BY_FAILOVER);
      return;
    }
    this.#assignment = null;
    this.#next = this.#advanceProtocol(result);
    // After a lost call, the protocol pauses until the router retries the write.
    if (result.type !== 'lost' || this.#next.done === true) this.#callOrFinish(assignment);
    else for (const reply of assignment.replies) reply(result);
  }

  /** Runs the protocol to its next call. An error, such as a malformed message, ends only this write. */
  #advanceProtocol(...result: [] | [CallResult]): IteratorResult<Step, WriteResult> {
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

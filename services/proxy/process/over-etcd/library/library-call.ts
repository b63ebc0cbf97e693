/**
 * One call of Relevo's library in front of etcd, with its *credit*: the number of parts of a long range that the client
 * still accepts. The request brings the first credit, each part takes one, and the client grants more as it reads.
 */
import { RequestKind, type Request } from '#core/envelope/frames.js';
import type { KnownCaller } from '#runtime/rpc/caller.js';
import { OpenCall } from '../../api/open-call.js';

export class LibraryCall extends OpenCall {
  readonly isWrite: boolean;
  #hasTimedOut = false;
  #credit: number;
  /** Resolves the promise of `waitForGrant`. */
  #wake: (() => void) | undefined;

  /** `deadline` is in ms since 1970. */
  constructor({ kind, credit }: Request, caller: KnownCaller, deadline: number) {
    super(caller, deadline, []);
    this.isWrite = kind === RequestKind.write;
    // In a request, a credit of 0 means "no limit".
    this.#credit = credit > 0 ? credit : Infinity;
  }

  get hasTimedOut(): boolean {
    return this.#hasTimedOut;
  }

  grant(credit: number): void {
    this.#credit += credit;
    this.#wake?.();
  }

  /** Takes the credit for one part. Returns false if there is none. */
  takeCredit(): boolean {
    if (this.#credit <= 0) return false;
    this.#credit -= 1;
    return true;
  }

  /** Resolves at the next grant, or when the call ends. The call must still be open, and have no other waiter. */
  waitForGrant(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /**
   * Ends the call because its client has cancelled it or has left. A write continues, so that a retry gets the answer.
   */
  cancelUnlessWrite(): void {
    if (!this.isWrite) this.end();
  }

  timeOut(): void {
    this.#hasTimedOut = true;
    this.end();
  }

  override end(): void {
    super.end();
    this.#wake?.();
  }
}

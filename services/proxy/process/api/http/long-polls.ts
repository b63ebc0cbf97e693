/**
 * Serves a GET with `If-None-Match`, which may wait for a change. Polls share their reads and their watch
 * (poll-group.ts) if they ask for the same subject with equal credentials, from any address.
 *
 * The name of a user is no credential:
 * 1. A poll waits with a password, which is then changed.
 * 2. A second poll logs in with the new password.
 * 3. A read with its token would answer the first poll too.
 */
import { performance } from 'node:perf_hooks';
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { apiError } from '../errors.js';
import type { ApiCall } from '../handler.js';
import type { CallSignal } from '../open-call.js';
import { runInTurn } from '../queueing.js';
import type { Reading, Subject } from './readings.js';
import { SharedPolls, type OpenPoll, type PollDependencies } from './shared-polls.js';

export interface PollCall extends ApiCall {
  /** Identifies the name and the password with which the caller has logged in. */
  readonly passwordDigest?: string;
}

export interface Wait {
  /** A time of `performance.now`. */
  readonly endsAt: number;
  /** Ends the wait early. */
  readonly cut: CallSignal;
}

export class LongPolls {
  readonly #dependencies: PollDependencies;
  readonly #groups = new Map<string, SharedPolls>();
  #isStopping = false;

  constructor(dependencies: PollDependencies) {
    this.#dependencies = dependencies;
  }

  /** Answers when the tag is not known to the client, or else with 304 after the wait. */
  async poll(
    subject: Subject,
    isKnown: OpenPoll['isKnown'],
    wait: Wait | null,
    call: PollCall,
  ): Promise<Reading> {
    const { admission } = this.#dependencies;
    const { Range } = METHODS;
    // The poll may never read for itself, but it takes its turn like a read.
    await runInTurn(admission, Range, encode(Range.request, subject.keys), call, () => undefined);
    for (;;) {
      const reading = await this.#join(subject, isKnown, wait, call);
      if (reading !== null) {
        admission.recordSuccess(call.caller, Range.number);
        return reading;
      }
      await subject.checkRight(call);
    }
  }

  /** Ends the wait of all polls, and refuses new ones. */
  stop(): void {
    this.#isStopping = true;
    for (const group of this.#groups.values()) group.stop();
  }

  /** Never settles if the client leaves before its answer. */
  #join(
    subject: Subject,
    isKnown: OpenPoll['isKnown'],
    wait: Wait | null,
    call: PollCall,
  ): Promise<Reading | null> {
    if (call.signal.aborted) throw apiError('cancelled');
    if (this.#isStopping) throw apiError('stopping');
    const group = this.#groupOf(subject, call);
    return new Promise((resolve, reject) => {
      const poll: OpenPoll = { isKnown, call, resolve, reject };
      const waitMs = wait === null || wait.cut.aborted ? 0 : wait.endsAt - performance.now();
      group.join(poll, waitMs > 0);
      if (waitMs <= 0) return;

      const endWait = (): void => group.endWait(poll);
      // A timer may fire a millisecond early.
      const timer = setTimeout(endWait, Math.ceil(waitMs) + 2);
      wait?.cut.addEventListener('abort', endWait);
      call.signal.addEventListener('abort', () => clearTimeout(timer));
    });
  }

  #groupOf(subject: Subject, { passwordDigest, caller }: PollCall): SharedPolls {
    // Each address has its own token for a password.
    const credentials = passwordDigest ?? [caller.token, caller.certificate];
    const name = JSON.stringify([credentials, subject.name]);
    const groups = this.#groups;
    const known = groups.get(name);
    if (known !== undefined) return known;
    const group: SharedPolls = new SharedPolls(this.#dependencies, subject, () => {
      if (groups.get(name) === group) groups.delete(name);
    });
    groups.set(name, group);
    return group;
  }
}

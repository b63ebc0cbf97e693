/**
 * Holds a token back until one member of etcd can validate the token. A simple token of etcd ends with a log index, as
 * in `aBcD.17`. Before the member checks the token, the member waits until it has applied that index
 * (`isValidSimpleToken` in etcd's server/auth).
 *
 * - That wait has no time limit, so forged tokens with a huge index would fill the proxy's streams and windows.
 * - In newer releases, the wait ends one entry before the login. A follower that lags would refuse a valid token.
 */
import type { StatusResponse } from '#proto/generated/messages.js';
import { waitsForLogin } from '../../over-etcd/releases.js';
import { isMemberDown, isTimeout, notConnectedError } from './failures.js';

/** A token that etcd refuses at once, or ignores if authentication is disabled. */
export const INVALID_TOKEN = 'invalid';

export type LogStatus = Pick<StatusResponse, 'version' | 'raftIndex' | 'raftAppliedIndex'>;

/** Returns the index for which etcd would wait, or Infinity for a token that etcd cannot have made. */
function awaitedIndex(token: string): number {
  // An envelope can carry any text, but an HTTP/2 header only visible ASCII. Other characters would change, or break
  // the HTTP/2 stream.
  if (/[^!-~]/.test(token)) return Infinity;
  // Only a token with exactly one dot has an index. A JSON Web Token has two dots.
  const index = /^[^.]*\.([^.]*)$/.exec(token)?.[1] ?? '0';
  // etcd 3.4 accepts a sign, and takes -1 as the highest index.
  return /^\d+$/.test(index) ? Number(index) : Infinity;
}

export class TokenCheck {
  readonly #readStatus: () => Promise<LogStatus>;
  /** The log is committed at least up to this index. */
  #commitIndex = 0;
  /** The member has applied the logins of all tokens up to this index. */
  #appliedTokenIndex = 0;
  #waitsForLogin = false;
  #lastRead: Promise<unknown> = Promise.resolve();
  /** The read that has not begun yet. All tokens that arrive until then share this read. */
  #nextRead: Promise<void> | null = null;
  readonly #waiters = new Set<{ readonly token: string; readonly resolve: () => void }>();

  /** `readStatus` must be linearizable, because the login may have happened at another member. */
  constructor(readStatus: () => Promise<LogStatus>) {
    this.#readStatus = readStatus;
  }

  /** Whether the token can be sent without `check`. */
  isReady(token: string): boolean {
    return (
      awaitedIndex(token) <= (this.#waitsForLogin ? this.#commitIndex : this.#appliedTokenIndex)
    );
  }

  recordStatus({ version, raftIndex, raftAppliedIndex }: LogStatus): void {
    this.#waitsForLogin = waitsForLogin(version);
    this.#commitIndex = Math.max(this.#commitIndex, raftIndex);
    this.#appliedTokenIndex = Math.max(this.#appliedTokenIndex, raftAppliedIndex - 1);
    for (const { token, resolve } of this.#waiters) if (this.isReady(token)) resolve();
  }

  /** Records a token that etcd has just issued. That token then passes even if the proxy may not read the status. */
  recordLogin(token: string, issuer: 'this-member' | 'other-member'): void {
    const index = awaitedIndex(token);
    if (index === Infinity) return;
    this.#commitIndex = Math.max(this.#commitIndex, index);
    if (issuer === 'this-member')
      this.#appliedTokenIndex = Math.max(this.#appliedTokenIndex, index);
  }

  /**
   * Resolves with the token to send in place of `token`. If etcd refuses to tell its commit index, an unknown token
   * counts as invalid, so that its client logs in again. Rejects if the member does not answer; the router then
   * retries.
   */
  async check(token: string): Promise<string> {
    if (awaitedIndex(token) === Infinity) return INVALID_TOKEN;
    if (!this.isReady(token)) {
      await this.#waitForMember(token).catch((error: unknown) => {
        const isUnanswered = isMemberDown(error) || isTimeout(error);
        if (isUnanswered && !this.isReady(token)) throw notConnectedError();
      });
    }
    return awaitedIndex(token) <= this.#commitIndex ? token : INVALID_TOKEN;
  }

  /** Waits for a read, or until a status makes the token ready. Without a leader, only the status arrives. */
  #waitForMember(token: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter = { token, resolve };
      this.#waiters.add(waiter);
      this.#read()
        .finally(() => this.#waiters.delete(waiter))
        .then(resolve, reject);
    });
  }

  /** Reads the status after the running read has ended, because the running read may have begun before the login. */
  #read(): Promise<void> {
    if (this.#nextRead !== null) return this.#nextRead;
    this.#nextRead = this.#lastRead.then(async () => {
      this.#nextRead = null;
      this.recordStatus(await this.#readStatus());
    });
    this.#lastRead = this.#nextRead.catch(() => undefined);
    return this.#nextRead;
  }
}

/**
 * Verifies passwords for logins, and hashes new ones. Only the leader does this, so a password never enters the log.
 * The log gets a verifier (the bcrypt hash of a password), or the digest of a login's token.
 */
import {
  authDisabled,
  loginFailed,
  type AnyOperation,
  type Applied,
  type Auth,
  type LogIn,
  type Refused,
  type Store,
  type Write,
} from '#core/kv/index.js';
import { encode } from '#core/protobuf/index.js';
import type { Request } from '#core/envelope/frames.js';
import { effectiveTimeoutMs } from '#core/envelope/timeouts.js';
import { AuthenticateResponse } from '#proto/generated/messages.js';
import { loginRecord } from '#services/replica/audit.js';
import { detachRequest } from '#services/replica/open-requests.js';
import type { ConnectionId, PasswordResult, Ports } from '#services/replica/ports.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import { validateRequest, wrongKindRefusal } from '#services/replica/validation.js';
import type { WriteSource, Replies } from '#services/replica/replies.js';
import { check } from '#core/invariants/checks.js';
import type { PasswordJobs, PasswordRequest, PasswordTask, RunningJob } from './password-jobs.js';
import type { Proposal, Proposals } from './proposals.js';
import type { WriteChecks } from './write-checks.js';

interface PasswordDependencies {
  readonly config: Pick<ReplicaConfig, 'limits' | 'readTimeoutMs'>;
  readonly ports: Pick<Ports, 'passwords' | 'digest' | 'audit'>;
  readonly replies: Replies;
  readonly proposals: Proposals;
  readonly checks: Pick<WriteChecks, 'deny'>;
  readonly passwordJobs: PasswordJobs;
}

type NewPassword = Extract<AnyOperation, { kind: 'new-password' }>;

/** A write whose hash is ready. */
export interface HashedWrite {
  readonly connection: ConnectionId;
  readonly request: Request;
}

const TIMEOUT_CHECK_MS = 250;
/** The queue is round-robin by address and user. Hash jobs use this user name, which no real user has. */
const HASH_JOB_USER = '';

export class PasswordChecks {
  readonly #dependencies: PasswordDependencies;
  readonly #queue: PasswordJobs['waiting'];
  /** The logins that are proposed. The log has only the digests of their tokens. */
  readonly #checked = new WeakMap<LogIn, { token: string; request: PasswordRequest }>();
  /** The finished hashes. The key is the object of the request, so a copy of it finds no hash. */
  readonly #verifiers = new WeakMap<Request, string>();
  /** The last time that this class has seen. An entry is applied without a time. */
  #scheduledAt = 0;
  #timeoutCheckAt = Infinity;
  #deadline = Infinity;

  constructor(dependencies: PasswordDependencies) {
    this.#dependencies = dependencies;
    this.#queue = dependencies.passwordJobs.waiting;
  }

  /** When `tick` is due, in ms. */
  get deadline(): number {
    return this.#deadline;
  }

  /** Handles a request of the kind `login`. The leader must have applied the entries of earlier terms. */
  logIn(source: WriteSource, request: Request, auth: Auth, now: number): void {
    const { config, replies } = this.#dependencies;
    const login = validateRequest(request, config.limits);
    if (login.kind !== 'login') replies.refused(source, wrongKindRefusal(login));
    else if (!auth.enabled) replies.refused(source, authDisabled());
    else if (login.user === '')
      this.#refuseLogin(source, '', request.caller?.address, loginFailed());
    else this.#enqueue(source, request, login, auth, now);
  }

  /** Returns the change with the hash of its new password, if that hash is ready. */
  withVerifier({ change }: NewPassword, request: Request): NewPassword['change'] {
    return { ...change, verifier: this.#verifiers.get(request) ?? change.verifier };
  }

  /**
   * A write that sets a password passes here twice:
   * 1. It has no hash, and a job starts to compute it.
   * 2. `onResult` has returned the write, and the node has routed it again. Now it has the hash, and is proposed.
   */
  setPassword(
    source: WriteSource,
    request: Request,
    write: Write,
    password: string,
    store: Store,
    now: number,
  ): void {
    const { checks, proposals } = this.#dependencies;
    // The permissions are always checked early: the write may wait minutes for its hash, and block the session of a
    // proxy meanwhile.
    const refusal = store.authorizeWrite(write);
    if (refusal !== null) checks.deny(source, request, write, refusal);
    else if (this.#verifiers.has(request)) proposals.add(write, source, request.caller?.address);
    else {
      const write = detachRequest(request);
      const task = { kind: 'hash', user: HASH_JOB_USER, password, write } as const;
      this.#enqueue(source, request, task, store.auth, now);
    }
  }

  /**
   * Handles a result of bcrypt. `job` is null if it belongs to an earlier term. Returns the write whose hash is now
   * ready, or null. The caller must route that write again with the returned request, not with a copy.
   */
  onResult(
    job: RunningJob | null,
    result: PasswordResult,
    auth: Auth,
    now: number,
  ): HashedWrite | null {
    const write = job && this.#continueRequest(job, result);
    this.#schedule(auth, now);
    return write;
  }

  /** Rejects the request of a finished job, proposes its login, or returns its write. */
  #continueRequest(job: RunningJob, result: PasswordResult): HashedWrite | null {
    const { pending } = job;
    const { source, user, address } = pending;

    if (result.failure !== null) {
      const message = `the thread for passwords has failed (${result.failure}); send it again.`;
      this.#dependencies.replies.notDone(source, 'overloaded', message);
      return null;
    }

    if (result.verifier === null) {
      this.#refuseLogin(source, user, address, loginFailed());
      return null;
    }

    if (pending.kind === 'login') {
      this.#proposeLogin(pending, job.authRevision);
      return null;
    }

    this.#verifiers.set(pending.write, result.verifier);
    return { connection: source.connection, request: pending.write };
  }

  /** Answers a login whose entry is applied, with the token or a refusal. */
  answerLogin(proposal: Proposal, login: LogIn, result: Applied, auth: Auth): void {
    const checked = this.#checked.get(login);
    if (result.kind === 'refused' && result.code === 'login-failed' && checked !== undefined) {
      // The password was right, but was set anew before this entry, perhaps to itself. So it is checked again.
      if (this.#add(checked.request)) this.#schedule(auth, this.#scheduledAt);
    } else if (result.kind === 'refused')
      this.#refuseLogin(proposal, login.user, proposal.address, result);
    if (result.kind !== 'logged-in') return;
    this.#audit(login.user, proposal.address, null);
    const response = {
      header: { revision: result.revision },
      token: checked?.token ?? '',
    };
    const payload = encode(AuthenticateResponse, response);
    this.#dependencies.replies.response(proposal, payload, /* linearizable */ true);
  }

  /** Rejects the requests that have timed out or were cancelled, and starts the jobs that the queue has delayed. */
  tick(auth: Auth, now: number): void {
    if (now >= this.#timeoutCheckAt) {
      this.#timeoutCheckAt = Infinity;
      const { replies } = this.#dependencies;
      const cancelled = this.#queue.take(({ source }) => replies.open.isCancelled(source));
      for (const { source } of cancelled) replies.cancelled(source);
      for (const { source } of this.#queue.take(({ expiresAt }) => expiresAt <= now)) {
        const message = 'too many passwords were to be checked before this one; send it again.';
        replies.notDone(source, 'timeout', message);
      }
    }
    this.#schedule(auth, now);
  }

  /** Drops the waiting requests of a closed connection. */
  forget(connection: ConnectionId): void {
    if (this.#queue.size > 0) this.#queue.take(({ source }) => source.connection === connection);
  }

  #enqueue(
    source: WriteSource,
    request: Request,
    task: PasswordTask,
    auth: Auth,
    now: number,
  ): void {
    const { ports, replies, config } = this.#dependencies;
    if (ports.passwords === undefined) {
      const message =
        'this node is simulated, and has no passwords; continue without authentication.';
      replies.refused(source, { code: 'invalid', message });
      return;
    }

    const { address = '', certificate } = request.caller ?? {};
    const expiresAt = now + effectiveTimeoutMs(request, config.readTimeoutMs);
    if (this.#add({ ...task, source, address, certificate, expiresAt })) this.#schedule(auth, now);
  }

  /** Returns whether the request waits. A full queue rejects either this request or an older one. */
  #add(request: PasswordRequest): boolean {
    const rejected = this.#queue.add(request);
    if (rejected !== null) {
      const message = 'too many passwords wait for their check; send it again in a moment.';
      this.#dependencies.replies.notDone(rejected.source, 'overloaded', message);
    }
    return rejected?.source !== request.source;
  }

  /** Starts the jobs that may run now, and sets the deadline for the requests that still wait. */
  #schedule(auth: Auth, now: number): void {
    this.#scheduledAt = now;
    this.#dependencies.passwordJobs.start(auth, now);

    const { size, resumeAt } = this.#queue;
    this.#timeoutCheckAt =
      size === 0 ? Infinity : Math.min(this.#timeoutCheckAt, now + TIMEOUT_CHECK_MS);
    this.#deadline = Math.min(this.#timeoutCheckAt, resumeAt);
  }

  #proposeLogin(request: PasswordRequest, authRevision: number): void {
    const { source, user, address } = request;
    const { passwords, digest } = this.#dependencies.ports;
    if (passwords === undefined) throw new Error('a password was checked without a port for it.');
    const token = passwords.newToken();
    const login = { kind: 'login', user, digest: digest(token), checkedAt: authRevision } as const;
    this.#checked.set(login, { token, request });
    this.#dependencies.proposals.add(login, source, address);
  }

  #refuseLogin(
    source: WriteSource,
    user: string,
    address: string | undefined,
    refused: Refused,
  ): void {
    this.#audit(user, address, refused);
    this.#dependencies.replies.events.onFailedWrite('refused', source, refused.code);
    this.#dependencies.replies.refused(source, refused);
  }

  #audit(user: string, address: string | undefined, refused: Refused | null): void {
    this.#dependencies.ports.audit?.(loginRecord(user, address || undefined, refused));
  }

  listWaiting(): WriteSource[] {
    return this.#queue.list().map(({ source }) => source);
  }

  checkInvariants(now: number): void {
    if (this.#queue.size === 0) return;
    check(
      'waiting passwords are checked for timeouts soon',
      this.#deadline <= now + TIMEOUT_CHECK_MS,
    );
    check('a node wakes when the pause of a password ends', this.#deadline <= this.#queue.resumeAt);
  }
}

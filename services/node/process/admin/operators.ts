/**
 * Authorizes the calls of operators to the admin and observer services, which need the role root once authentication is
 * enabled. It also writes to the audit log what operators did, and what they were denied.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { ServerUnaryCall } from '@grpc/grpc-js';
import { loginExpired, needsRoot, notAuthenticated } from '../../../../core/kv/index.js';
import {
  CODE_TRAILER,
  OUTCOME_TRAILER,
  unaryError,
  type UnaryError,
} from '../../../../runtime/rpc/errors.js';
import { callerOf } from '../../../../runtime/rpc/caller.js';
import { digest } from '../digest.js';
import { isDenial } from '../../core/auth/audit.js';
import type { AuditRecord, ReplicaEvent } from '../../core/ports.js';
import type { Replica } from '../../core/replica.js';
import { findUser } from '../../core/auth/users.js';

type ReplicaView = Pick<Replica, 'store' | 'raft' | 'caughtUp' | 'completeness'>;
export type OperatorCall = Pick<ServerUnaryCall<unknown, unknown>, 'metadata' | 'getPeer'>;

const LOGIN_POLLS_MAX = 50;
const LOGIN_POLL_MS = 20;

export class Operators {
  readonly #replica: ReplicaView;
  readonly #sendToReplica: (event: ReplicaEvent) => void;
  readonly #audit: ((record: AuditRecord) => void) | undefined;
  /** The user at the time of the check. Its login may end before the call does. */
  readonly #userByCall = new WeakMap<OperatorCall, string | undefined>();

  /** `audit` is undefined if the node has no audit log. */
  constructor(
    replica: ReplicaView,
    sendToReplica: (event: ReplicaEvent) => void,
    audit?: (record: AuditRecord) => void,
  ) {
    this.#replica = replica;
    this.#sendToReplica = sendToReplica;
    this.#audit = audit;
  }

  /** Returns an error, or null if the call is allowed. It also renews the login, and audits a denial as `action`. */
  checkRights(call: OperatorCall, action: string): UnaryError | null {
    return checkRightsAreKnown(this.#replica) ?? this.checkRightsLeniently(call, action);
  }

  /**
   * Like `checkRights`, but also works while the node is catching up. Its state may then lack the users, and allow
   * everybody. Use it only for calls that neither show nor change data.
   */
  checkRightsLeniently(call: OperatorCall, action: string): UnaryError | null {
    const { token } = callerOf(call);
    if (token !== undefined) this.#sendToReplica({ type: 'login-used', token });
    const refusal = checkRoot(this.#replica, call);
    const code = String(refusal?.metadata.get(CODE_TRAILER)[0]);
    this.#userByCall.set(call, findUser(callerOf(call), this.#replica.store.auth, { digest }));
    if (isDenial(code))
      this.#audit?.({ ...this.#createAuditRecord(call, action, ''), refusal: code });
    return refusal;
  }

  /** Waits up to 1 s while the token is unknown (`login-expired`): a follower may not have applied the login yet. */
  async awaitLogin(call: OperatorCall & { readonly cancelled: boolean }): Promise<void> {
    for (let attempt = 0; attempt < LOGIN_POLLS_MAX && !call.cancelled; attempt++) {
      const code = checkRoot(this.#replica, call)?.metadata.get(CODE_TRAILER)[0];
      if (code !== 'login-expired') return;
      await pause(LOGIN_POLL_MS);
    }
  }

  auditSuccess(call: OperatorCall, action: string, subject: string): void {
    this.#audit?.(this.#createAuditRecord(call, action, subject));
  }

  /** Writes a failed action to the audit log if its outcome is unknown, because it may still take effect. */
  auditFailure(
    call: OperatorCall,
    action: string,
    subject: string,
    { metadata }: UnaryError,
  ): void {
    if (metadata.get(OUTCOME_TRAILER)[0] !== 'unknown') return;
    this.#audit?.({ ...this.#createAuditRecord(call, action, subject), isUnknown: true });
  }

  #createAuditRecord(call: OperatorCall, action: string, subject: string): AuditRecord {
    const { address } = callerOf(call);
    return { act: action, subject, user: this.#userByCall.get(call), address, refusal: undefined };
  }
}

function checkRightsAreKnown({ completeness }: ReplicaView): UnaryError | null {
  if (completeness.knowsRights) return null;
  const why = completeness.reason ?? 'it is enabling authentication.';
  const message = `this node does not know your rights yet: ${why} Try again, or ask another node.`;
  // With this code, a proxy sends the call again.
  return unaryError({ code: 'no-leader', outcome: 'not-done', message });
}

/** Returns an error if authentication is enabled and the caller is not root, and otherwise null. */
export function checkRoot(replica: ReplicaView, call: OperatorCall): UnaryError | null {
  const { raft, caughtUp } = replica;
  const { auth } = replica.store;
  if (!auth.enabled) return null;
  if (raft.role === 'leader' && !caughtUp) {
    const text = 'the new leader is still applying what was committed before it; send it again.';
    return unaryError({ code: 'leader-changed', outcome: 'not-done', message: text });
  }
  const caller = callerOf(call);
  const user = findUser(caller, auth, { digest });
  if (user !== undefined && auth.isRoot(user)) return null;
  const noUserRefusal = caller.token === undefined ? notAuthenticated() : loginExpired();
  const { code, message } = user === undefined ? noUserRefusal : needsRoot(user);
  return unaryError({ code, outcome: 'refused', message });
}

/** The services for operators need the role root, once authentication is enabled. */
import { setTimeout as pause } from 'node:timers/promises';
import type { ServerUnaryCall } from '@grpc/grpc-js';
import { loginExpired, needsRoot, notAuthenticated } from '../../../../core/kv/index.js';
import {
  CODE_TRAILER,
  OUTCOME_TRAILER,
  unaryError,
  type UnaryError,
} from '../../../../runtime/rpc/errors.js';
import { callerOf } from '../../../../runtime/rpc/login.js';
import { digest } from '../digest.js';
import { isDenial } from '../../core/auth/audit.js';
import type { AuditRecord, ReplicaEvent } from '../../core/ports.js';
import type { Replica } from '../../core/replica.js';
import { findUser } from '../../core/auth/users.js';

type Rights = Pick<Replica, 'store' | 'raft' | 'caughtUp' | 'completeness'>;
type OperatorCall = Pick<ServerUnaryCall<unknown, unknown>, 'metadata' | 'getPeer'>;

const LOGIN_LOOKS = 50;
const LOGIN_LOOK_MS = 20;

/** Admits operators, and writes to the audit log what they did, or were refused. */
export class Operators {
  readonly #replica: Rights;
  readonly #handle: (event: ReplicaEvent) => void;
  readonly #audit: ((record: AuditRecord) => void) | undefined;
  /** The user at the time of the check. Its login may end before the call does. */
  readonly #users = new WeakMap<OperatorCall, string | undefined>();

  /** `audit`: undefined without an audit log. */
  constructor(
    replica: Rights,
    handle: (event: ReplicaEvent) => void,
    audit?: (record: AuditRecord) => void,
  ) {
    this.#replica = replica;
    this.#handle = handle;
    this.#audit = audit;
  }

  /** Why the caller may not do this, or null. `act`: what it wants, in a few words. */
  checkRights(call: OperatorCall, act: string): UnaryError | null {
    return unknownRights(this.#replica) ?? this.checkRightsSoFar(call, act);
  }

  /** The same by a state that may be incomplete, and then admits everybody. Only for calls that neither show nor change data. */
  checkRightsSoFar(call: OperatorCall, act: string): UnaryError | null {
    const { token } = callerOf(call);
    if (token !== undefined) this.#handle({ type: 'login-used', token });
    const refusal = rootProblem(this.#replica, call);
    const code = String(refusal?.metadata.get(CODE_TRAILER)[0]);
    this.#users.set(call, findUser(callerOf(call), this.#replica.store.auth, { digest }));
    if (isDenial(code)) this.#audit?.({ ...this.#record(call, act, ''), refusal: code });
    return refusal;
  }

  /** A follower may apply a login after the client has got its token. Waits about a second for a token that is unknown. */
  async awaitLogin(call: OperatorCall): Promise<void> {
    for (let look = 0; look < LOGIN_LOOKS; look++) {
      const code = rootProblem(this.#replica, call)?.metadata.get(CODE_TRAILER)[0];
      if (code !== 'login-expired') return;
      await pause(LOGIN_LOOK_MS);
    }
  }

  done(call: OperatorCall, act: string, subject: string): void {
    this.#audit?.(this.#record(call, act, subject));
  }

  /** A change whose outcome is unknown may still happen, so the audit log must say who asked for it. */
  failed(call: OperatorCall, act: string, subject: string, { metadata }: UnaryError): void {
    if (metadata.get(OUTCOME_TRAILER)[0] !== 'unknown') return;
    this.#audit?.({ ...this.#record(call, act, subject), isUnknown: true });
  }

  #record(call: OperatorCall, act: string, subject: string): AuditRecord {
    const { address } = callerOf(call);
    return { act, subject, user: this.#users.get(call), address, refusal: undefined };
  }
}

function unknownRights({ completeness }: Rights): UnaryError | null {
  if (completeness.knowsRights) return null;
  const why = completeness.reason ?? 'it is enabling authentication.';
  const message = `this node does not know your rights yet: ${why} Try again, or ask another node.`;
  // With this code, a proxy sends the call again.
  return unaryError({ code: 'no-leader', outcome: 'not-done', message });
}

/** Why the caller is not root by the present state, or null. */
export function rootProblem(replica: Rights, call: OperatorCall): UnaryError | null {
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
  const nobody = caller.token === undefined ? notAuthenticated() : loginExpired();
  const { code, message } = user === undefined ? nobody : needsRoot(user);
  return unaryError({ code, outcome: 'refused', message });
}

/** The first step of each write at the leader: it becomes a command for the log, unless its caller may not send it. */
import { NO_SESSION } from '#core/api/sessions.js';
import { ANONYMOUS, type Request } from '#core/envelope/frames.js';
import {
  isLoggedIn,
  isReadOnly,
  NO_LOGIN,
  refused,
  type Refused,
  type RequestUser,
  type Store,
  type Write,
  type WriteOperation,
} from '#core/kv/index.js';
import { auditWrite } from '#services/replica/audit.js';
import type { LeaderClock } from '#services/replica/clock.js';
import type { Ports } from '#services/replica/ports.js';
import type { Replies, WriteSource } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import { identifyUser } from '#services/replica/users.js';
import type { Proposals } from './proposals.js';
import { checkSessionAccess, computeChecksum } from './session-access.js';
import type { Sessions } from './sessions.js';

interface CheckDependencies {
  readonly ports: Ports;
  readonly clock: Pick<LeaderClock, 'timeMs'>;
  readonly replies: Replies;
  readonly proposals: Pick<Proposals, 'hasAttempt'>;
  readonly sessions: Pick<Sessions, 'renew'>;
}

const LONG_READ_REFUSAL = refused(
  'invalid',
  'this request changes nothing and visits many keys; send it as a read.',
);

export class WriteChecks {
  readonly #dependencies: CheckDependencies;

  constructor(dependencies: CheckDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Builds the write's command for the log, checks it, and renews its session. Returns the
   * command, or null if this method has answered the request with a refusal.
   */
  admit(
    source: WriteSource,
    request: Request,
    operation: WriteOperation,
    context: RequestContext,
    now: number,
  ): Write | null {
    const { ports, clock, replies, sessions } = this.#dependencies;
    const { session, sequence, caller = ANONYMOUS } = request;
    if (session !== NO_SESSION && sequence === 0) {
      const message = 'a write in a session needs a sequence number from 1 on (envelope.proto).';
      replies.refused(source, { code: 'malformed', message });
      return null;
    }

    const { store } = context;
    const user = identifyUser(caller, store.auth, ports);
    const write = createCommand(request, operation, user, clock.timeMs);

    const sessionRefusal = session === NO_SESSION ? null : checkSessionAccess(request, user, store);
    if (sessionRefusal !== null) {
      this.deny(source, request, write, sessionRefusal);
      return null;
    }
    sessions.renew(session, now);

    const refusal =
      checkLongRead(write, store) ?? this.#checkPermissionsEarly(source, write, context);
    if (refusal !== null) {
      this.deny(source, request, write, refusal);
      return null;
    }
    return write;
  }

  /**
   * The store checks permissions when it applies the write, so this check only saves a log entry. It can be wrong while
   * entries are unapplied. Such an entry may grant the permission, or be an earlier attempt of this write:
   * 1. The first attempt is in the log, and the client loses its connection.
   * 2. The client retries, with a token that is no longer valid.
   * 3. The leader refuses the retry at once, so the client believes that nothing was written.
   * 4. The first attempt is applied.
   */
  #checkPermissionsEarly(
    source: WriteSource,
    write: Write,
    { store, unapplied }: RequestContext,
  ): Refused | null {
    // A busy leader always has unapplied entries, and callers without a login must not fill its log.
    const lacksLogin = store.auth.enabled && !isLoggedIn(write.user);
    if (unapplied > 0 && !lacksLogin) return null;

    // Even if all entries are applied, an earlier attempt may be queued for the log.
    const refusal = store.authorizeWrite(write);
    return refusal !== null && this.#dependencies.proposals.hasAttempt(source) ? null : refusal;
  }

  deny(source: WriteSource, { caller }: Request, write: Write, refusal: Refused): void {
    auditWrite(this.#dependencies.ports, write, caller?.address, refusal);
    this.#dependencies.replies.refused(source, refusal);
  }
}

/**
 * Returns a refusal if the write is only a long read, or else null. In the log, a long read would delay the writes on
 * all nodes, although it needs only the permission to read.
 */
function checkLongRead(write: Write, store: Store): Refused | null {
  const { operation } = write;
  if (operation.kind !== 'range' && operation.kind !== 'txn') return null;
  if (!isReadOnly(operation) || !store.isLong(operation)) return null;

  // The permissions come first, because the other refusal reveals that a range has many keys.
  return store.authorizeWrite(write) ?? LONG_READ_REFUSAL;
}

/** The log omits the sequence numbers of a write without a session. They are 0 here, as followers decode them. */
function createCommand(
  request: Request,
  operation: WriteOperation,
  user: RequestUser,
  timeMs: number | undefined,
): Write {
  const { session, sequence, lowestAwaited } = request;
  const write = {
    kind: 'write',
    session,
    sequence: session === NO_SESSION ? 0 : sequence,
    lowestAwaited: session === NO_SESSION ? 0 : lowestAwaited,
    operation,
    sum: session === NO_SESSION ? undefined : computeChecksum(operation, request),
    timeMs,
  } as const;
  return user === NO_LOGIN ? write : Object.assign(write, { user });
}

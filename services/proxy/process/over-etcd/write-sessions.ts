/**
 * Gives the router sessions in front of etcd, which has no sessions, so that the router can retry writes safely. This
 * file does the I/O for the protocol in proxy/over-etcd/exactly-once.
 *
 * A session is a lease in etcd. Attached to that lease are *records*: keys that show whether a write was applied, one
 * for each write in flight. Records are reused, and disappear with the lease when the proxy is gone.
 */
import { createHmac, createSecretKey, randomBytes, randomInt } from 'node:crypto';
import type { Request } from '#core/envelope/frames.js';
import { FIRST_LEASE, RESERVED_LEASE_COUNT } from '#core/api/reserved.js';
import { decode, encode } from '#core/protobuf/index.js';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
} from '#proto/generated/messages.js';
import type { Log } from '#runtime/telemetry/index.js';
import { apiError } from '../api/errors.js';
import { ExactlyOnceSession, type SessionResult } from '../../over-etcd/exactly-once/session.js';
import type {
  CallResult,
  EtcdCall,
  Member,
  WritePorts,
  Step,
} from '../../over-etcd/exactly-once/types.js';
import { toCallResult, isMemberDown, notConnectedError, unknownOutcomeError } from './failures.js';
import type { Invoke, InvokeAs } from './login.js';
import { EtcdWriteCodec } from './write-codec.js';

/** The lifetime of a session's lease, in seconds. The lifetime is long, so that the records outlast an outage. */
export const SESSION_TTL_SECONDS = 600;

/** A write renews the lease after a third of its lifetime. */
const RENEW_AFTER_MS = (SESSION_TTL_SECONDS * 1_000) / 3;

const HMAC_KEY_BYTES = 32;
/** A *tag* is the value with which a write marks its record. A tag has this many base64 characters (132 bits). */
const TAG_LENGTH = 22;

export class SessionExpired extends Error {}

/**
 * Makes the protocol's calls at one member. Create only one `WriteTarget` per member: the protocol compares targets
 * with `===`.
 */
export class WriteTarget implements Member {
  readonly #invokeAs: InvokeAs;
  /** Makes a call as the proxy itself. */
  readonly asProxy: Invoke;

  constructor(invokeAs: InvokeAs, asProxy: Invoke) {
    this.#invokeAs = invokeAs;
    this.asProxy = asProxy;
  }

  call({ method, message, token }: Step, done: (result: CallResult) => void): void {
    const pending =
      token === null ? this.asProxy(method, message) : this.#invokeAs(method, message, token);
    pending.then(
      (response) => done({ type: 'response', message: response }),
      (error: unknown) => done(toCallResult(error)),
    );
  }
}

interface Session {
  readonly writes: ExactlyOnceSession;
  /** False if etcd has refused the first record, e.g. for lack of rights. Writes to keys are then not retried. */
  readonly hasRecords: boolean;
  /** When the lease was last renewed, in the time of `performance.now()`. */
  renewedAt: number;
}

export class WriteSessions {
  /** The sessions by their id, which is the id of their lease. */
  readonly #sessions = new Map<number, Session>();
  readonly #log: Log;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Opens a session, and returns its id. */
  async open(asProxy: Invoke): Promise<number> {
    const lease = FIRST_LEASE + randomInt(RESERVED_LEASE_COUNT);
    const ports = createPorts(lease);
    // The revision stays 0 if etcd refuses the lease or the first record.
    let firstRecordRevision = 0;
    try {
      const grant = encode(LeaseGrantRequest, { ID: lease, TTL: SESSION_TTL_SECONDS });
      await asProxy('LeaseGrant', grant);
      const result = ports.codec.readResult(await asProxy('Txn', ports.codec.create(1)));
      if (!result.held) throw new Error('another client has created the first record');
      firstRecordRevision = result.revision;
    } catch (error) {
      if (isMemberDown(error)) throw error;
      const message =
        `etcd refuses the records of this proxy: ${String(error)}. So a write that is in flight when a member fails ` +
        'gets an error. docs/over-etcd.md shows the rights that BACKEND_USER needs';
      this.#log('warn', 'writes-are-sent-once', { message: `writes are sent once: ${message}` });
    }
    const writes = new ExactlyOnceSession(firstRecordRevision, ports);
    const hasRecords = firstRecordRevision > 0;
    this.#sessions.set(lease, { writes, hasRecords, renewedAt: performance.now() });
    return lease;
  }

  /** Rejects with a `SessionExpired` if the lease has ended. */
  async keepAlive(id: number, asProxy: Invoke): Promise<void> {
    const session = this.#requireSession(id);
    session.renewedAt = performance.now();
    // A session without records ends here, so that the next session tries again to create records.
    if (!session.hasRecords) throw this.#expire(id);
    const response = await asProxy('LeaseKeepAlive', encode(LeaseKeepAliveRequest, { ID: id }));
    if (decode(LeaseKeepAliveResponse, response).TTL <= 0) throw this.#expire(id);
  }

  async close(id: number, asProxy: Invoke): Promise<void> {
    if (!this.#sessions.delete(id)) return;
    await asProxy('LeaseRevoke', encode(LeaseRevokeRequest, { ID: id }));
  }

  /** Resolves with etcd's response. Rejects with etcd's error, an unknown outcome, or a `SessionExpired`. */
  write(request: Request, call: EtcdCall, target: WriteTarget): Promise<Uint8Array> {
    const { session: id, sequence, lowestAwaited } = request;
    return new Promise((resolve, reject) => {
      const session = this.#requireSession(id);
      // A busy session sends no keep-alives, and writes do not renew an etcd lease. So renew the lease in the
      // background.
      if (performance.now() - session.renewedAt > RENEW_AFTER_MS) {
        this.keepAlive(id, target.asProxy).catch(() => undefined);
      }
      session.writes.write({ sequence, lowestAwaited, call }, target, (result) => {
        if (result.type === 'response') resolve(result.message);
        else reject(result.type === 'expired' ? this.#expire(id) : toError(result));
      });
    });
  }

  #expire(id: number): SessionExpired {
    this.#sessions.delete(id);
    return new SessionExpired();
  }

  #requireSession(id: number): Session {
    const session = this.#sessions.get(id);
    if (session === undefined) throw new SessionExpired();
    return session;
  }
}

/** A tag is an HMAC whose key never leaves this process, so no other client of etcd can forge a record. */
function createPorts(lease: number): WritePorts {
  const key = createSecretKey(randomBytes(HMAC_KEY_BYTES));
  return {
    codec: new EtcdWriteCodec(lease),
    sign: (text) => createHmac('sha256', key).update(text).digest('base64').slice(0, TAG_LENGTH),
    random: (bound) => randomInt(bound),
  };
}

function toError(
  result: Exclude<SessionResult | CallResult, { type: 'response' | 'expired' }>,
): Error {
  switch (result.type) {
    case 'refused':
      return result.error as Error;
    case 'lost':
      return (result.error as Error | null) ?? notConnectedError();
    case 'unknown':
      // Hide a connection error, because the router would retry the write, and this result is final.
      return result.error === null || isMemberDown(result.error)
        ? unknownOutcomeError()
        : (result.error as Error);
    case 'number-taken':
      return apiError('invalid', 'the sequence number belongs to another write');
  }
}

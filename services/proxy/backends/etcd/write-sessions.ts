/**
 * The sessions of this proxy in etcd, for writes that take effect once (./core/exactly-once). Each session has a lease, and a record for
 * each write that is in flight. So the number of records does not grow, and they disappear when the proxy is gone.
 */
import { createHmac, createSecretKey, randomBytes, randomInt } from 'node:crypto';
import type { Request } from '../../../../core/session/frames.js';
import { FIRST_LEASE, LEASES } from '../../../../core/api/reserved.js';
import { decode, encode } from '../../../../core/protobuf/index.js';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
} from '../../../../proto/generated/messages.js';
import type { Log } from '../../../../runtime/telemetry/index.js';
import { apiError } from '../../api/errors.js';
import { OnceSession, type SessionResult } from './core/exactly-once/session.js';
import type { CallResult, EtcdCall, Member, OncePorts, Step } from './core/exactly-once/types.js';
import { callResultOf, isLost, notConnected, unknownOutcome } from './failures.js';
import type { Ask, AskAs } from './login.js';
import { EtcdWriteCodec } from './write-codec.js';

/** In seconds. As long as the cluster can't be reached for less, no write has an unknown outcome. */
export const SESSION_TTL = 600;

const KEY_BYTES = 32;
/** Of base64, so 132 bits. */
const TAG_LENGTH = 22;

export class SessionExpired extends Error {}

/** A member of etcd, for writes. There must be only one such object for each member. */
export class WriteTarget implements Member {
  readonly #askAs: AskAs;
  /** Makes a call as the proxy itself. */
  readonly asProxy: Ask;

  constructor(askAs: AskAs, asProxy: Ask) {
    this.#askAs = askAs;
    this.asProxy = asProxy;
  }

  call({ method, message, token }: Step, done: (result: CallResult) => void): void {
    const asked =
      token === null ? this.asProxy(method, message) : this.#askAs(method, message, token);
    asked.then(
      (response) => done({ type: 'response', message: response }),
      (error: unknown) => done(callResultOf(error)),
    );
  }
}

interface Session {
  readonly writes: OnceSession;
  /** False if etcd has users, and the proxy is none of them. Then writes can't be sent again. */
  readonly hasRecords: boolean;
  /** When the lease was last kept alive. */
  keptAt: number;
}

export class WriteSessions {
  /** By the id of their lease. */
  readonly #sessions = new Map<number, Session>();
  readonly #log: Log;

  constructor(log: Log) {
    this.#log = log;
  }

  /** `ask`: as the proxy itself. Returns the id of the session. */
  async open(ask: Ask): Promise<number> {
    const lease = FIRST_LEASE + randomInt(LEASES);
    const ports = portsFor(lease);
    let created = 0;
    try {
      await ask('LeaseGrant', encode(LeaseGrantRequest, { ID: lease, TTL: SESSION_TTL }));
      const result = ports.codec.resultOf(await ask('Txn', ports.codec.create(1)));
      if (!result.held) throw new Error('another client has created the first record');
      created = result.revision;
    } catch (error) {
      if (isLost(error)) throw error;
      const message =
        `etcd refuses the records of this proxy: ${String(error)}. So a write that is in flight when a member fails ` +
        'gets an error. docs/over-etcd.md shows the rights that BACKEND_USER needs';
      this.#log('warn', 'writes are sent once', { message });
    }
    const writes = new OnceSession(created, ports);
    this.#sessions.set(lease, { writes, hasRecords: created > 0, keptAt: performance.now() });
    return lease;
  }

  /** Rejects with a `SessionExpired` if the lease has ended. */
  async keepAlive(id: number, ask: Ask): Promise<void> {
    const session = this.#session(id);
    session.keptAt = performance.now();
    // The next session may have them.
    if (!session.hasRecords) throw this.#expire(id);
    const response = await ask('LeaseKeepAlive', encode(LeaseKeepAliveRequest, { ID: id }));
    if (decode(LeaseKeepAliveResponse, response).TTL <= 0) throw this.#expire(id);
  }

  async close(id: number, ask: Ask): Promise<void> {
    if (!this.#sessions.delete(id)) return;
    await ask('LeaseRevoke', encode(LeaseRevokeRequest, { ID: id }));
  }

  /** Resolves with the response of etcd. Rejects with its error, with an unknown outcome, or with a `SessionExpired`. */
  write(request: Request, call: EtcdCall, target: WriteTarget): Promise<Uint8Array> {
    const { session: id, sequence, lowestAwaited } = request;
    return new Promise((resolve, reject) => {
      const session = this.#session(id);
      // Writes do not keep the lease alive.
      if (performance.now() - session.keptAt > (SESSION_TTL * 1_000) / 3) {
        this.keepAlive(id, target.asProxy).catch(() => undefined);
      }
      session.writes.write({ sequence, lowestAwaited, call }, target, (result) => {
        if (result.type === 'response') resolve(result.message);
        else reject(result.type === 'expired' ? this.#expire(id) : errorOf(result));
      });
    });
  }

  #expire(id: number): SessionExpired {
    this.#sessions.delete(id);
    return new SessionExpired();
  }

  #session(id: number): Session {
    const session = this.#sessions.get(id);
    if (session === undefined) throw new SessionExpired();
    return session;
  }
}

/** The key of the tags never leaves this process. */
function portsFor(lease: number): OncePorts {
  const key = createSecretKey(randomBytes(KEY_BYTES));
  return {
    codec: new EtcdWriteCodec(lease),
    sign: (text) => createHmac('sha256', key).update(text).digest('base64').slice(0, TAG_LENGTH),
    random: (bound) => randomInt(bound),
  };
}

function errorOf(
  result: Exclude<SessionResult | CallResult, { type: 'response' | 'expired' }>,
): Error {
  switch (result.type) {
    case 'refused':
      return result.error as Error;
    case 'lost':
      return (result.error as Error | null) ?? notConnected();
    case 'unknown':
      // The router would send the write again after an error of a lost member.
      return result.error === null || isLost(result.error)
        ? unknownOutcome()
        : (result.error as Error);
    case 'number-taken':
      return apiError('invalid', 'the sequence number belongs to another write');
  }
}

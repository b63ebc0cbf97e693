/**
 * The sessions of this proxy in etcd, for writes that take effect once (once.ts). Each session has a lease, and a record for each
 * write that is in flight. So the number of records does not grow, and they disappear when the proxy is gone.
 */
import { randomInt } from 'node:crypto';
import type { Request } from '../../../core/call/frames.js';
import {
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  PutRequest,
} from '../../../proto/generated/etcd/rpc.js';
import { Headed, LeaseGrantRequest, LeaseResponse } from '../../../proto/generated/etcd/passing.js';
import { isLost } from './failures.js';
import type { Ask, EtcdCall } from './call.js';
import { OnceWrite, ownerKey, wantedBy, type RecordOwner, type WriteRecord } from './once.js';
import { PutBatches } from './put-batches.js';
import { Recorded, Repeatable, SentOnce, type Write } from './writes.js';
import type { Log } from '../../../runtime/telemetry/index.js';

/** In seconds. As long as the cluster can't be reached for less, no write has an unknown outcome. */
export const SESSION_TTL = 600;

/** The leases of proxies have ids from this on, so that they can be left out of lists. etcd itself chooses larger ids. */
const FIRST_LEASE = 0xe1e70 * 2 ** 32;
const LEASES = 2 ** 32;

export function isOurLease(id: string): boolean {
  const number = Number(id);
  return number >= FIRST_LEASE && number < FIRST_LEASE + LEASES;
}

/** Larger than any that a person would choose, and exact in JavaScript. */
const CHOSEN_LEASE_MAX = 2 ** 48;

/** The records of one lease. */
class Session implements RecordOwner {
  readonly lease: number;
  readonly key: Uint8Array;
  readonly createRevision: number;
  /** False if etcd has users, and the proxy is none of them. Then writes can't be sent again. */
  readonly hasRecords: boolean;
  /** By sequence number, until the client has the answer. */
  readonly writes = new Map<number, Write>();
  /** When the lease was last kept alive. */
  keptAt = performance.now();
  readonly #free: WriteRecord[] = [];
  #records = 0;

  /** Null: each put has its own transaction. */
  readonly batches: PutBatches | null;

  constructor(lease: number, createRevision: number, batchesPuts: boolean) {
    this.batches = batchesPuts ? new PutBatches(this) : null;
    this.lease = lease;
    this.key = ownerKey(lease);
    this.createRevision = createRevision;
    this.hasRecords = createRevision > 0;
  }

  take(): WriteRecord {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    this.#records += 1;
    const name = Buffer.from(`/${this.#records.toString(36)}`, 'latin1');
    return { key: Buffer.concat([this.key, name]), modRevision: 0 };
  }

  release(record: WriteRecord): void {
    this.#free.push(record);
  }
}

export class WriteSessions {
  /** By the id of their lease. */
  readonly #sessions = new Map<number, Session>();
  readonly #batchesPuts: boolean;
  readonly #log: Log;

  constructor(batchesPuts: boolean, log: Log) {
    this.#batchesPuts = batchesPuts;
    this.#log = log;
  }

  /** `ask`: as the proxy itself. Returns the id of the session. */
  async open(ask: Ask): Promise<number> {
    const lease = FIRST_LEASE + randomInt(LEASES);
    let createRevision = 0;
    try {
      const grant = { id: String(lease), ttl: SESSION_TTL };
      await ask('Lease/LeaseGrant', LeaseGrantRequest.encode(grant).finish());
      const key = ownerKey(lease);
      const options = { prevKv: false, ignoreValue: false, ignoreLease: false };
      const put = PutRequest.encode({ key, value: new Uint8Array(0), lease, ...options }).finish();
      createRevision = Headed.decode(await ask('KV/Put', put)).header?.revision ?? 0;
    } catch (error) {
      if (isLost(error)) throw error;
      const message =
        `etcd refuses the records of this proxy: ${String(error)}. So a write that is in flight when a member fails ` +
        'gets an error. docs/over-etcd.md shows the rights that BACKEND_USER needs';
      this.#log('warn', 'writes are sent once', { message });
    }
    this.#sessions.set(lease, new Session(lease, createRevision, this.#batchesPuts));
    return lease;
  }

  /** Rejects with a `SessionExpired` if the lease has ended. */
  async keepAlive(id: number, ask: Ask): Promise<void> {
    const session = this.#session(id);
    session.keptAt = performance.now();
    // The next session may have them.
    if (!session.hasRecords) this.#expire(id);
    const message = LeaseKeepAliveRequest.encode({ ID: id }).finish();
    const { ttl } = LeaseResponse.decode(await ask('Lease/LeaseKeepAlive', message));
    if (ttl <= 0) this.#expire(id);
  }

  async close(id: number, ask: Ask): Promise<void> {
    if (!this.#sessions.delete(id)) return;
    await ask('Lease/LeaseRevoke', LeaseRevokeRequest.encode({ ID: id }).finish());
  }

  /** Returns the response of etcd. */
  write(
    { session: id, sequence, lowestAwaited }: Request,
    call: EtcdCall,
    { ask, asProxy, node }: Asked,
  ): Promise<Uint8Array> {
    const session = this.#session(id);
    // Writes do not keep the lease alive.
    if (performance.now() - session.keptAt > (SESSION_TTL * 1_000) / 3) {
      this.keepAlive(id, asProxy).catch(() => undefined);
    }
    for (const [number, write] of session.writes) {
      if (number >= lowestAwaited) break;
      write.end();
      session.writes.delete(number);
    }
    let write = session.writes.get(sequence);
    if (write === undefined) {
      write = writeFor(call, session, String(sequence));
      session.writes.set(sequence, write);
    }
    return write.send(ask, node);
  }

  #expire(id: number): never {
    this.#sessions.delete(id);
    throw new SessionExpired();
  }

  #session(id: number): Session {
    const session = this.#sessions.get(id);
    if (session === undefined) throw new SessionExpired();
    return session;
  }
}

export class SessionExpired extends Error {}

/** The member that gets a request. */
export interface Asked {
  /** Its id for the router. */
  readonly node: number;
  /** Makes a call as the client. */
  readonly ask: Ask;
  /** Makes a call as the proxy itself. */
  readonly asProxy: Ask;
}

function writeFor(call: EtcdCall, session: Session, name: string): Write {
  const { method, message } = call;
  if (method === 'Lease/LeaseGrant') return grantFor(message);
  if (method === 'Lease/LeaseRevoke' || method === 'KV/Compact') {
    return new Repeatable(method, message);
  }
  const plain = new SentOnce(method, message);
  if (!session.hasRecords) return plain;
  if (method === 'KV/Put' && session.batches !== null) {
    return session.batches.put(call, name, plain);
  }
  const wanted = wantedBy(method, message);
  if (!OnceWrite.isPossible(wanted)) return plain;
  return new Recorded(method, new OnceWrite(wanted, session, name), plain);
}

/** If the proxy chooses the id, it recognises its own lease when the answer was lost. */
function grantFor(message: Uint8Array): Write {
  const { ttl, id: wanted } = LeaseGrantRequest.decode(message);
  if (wanted !== '0') return new SentOnce('Lease/LeaseGrant', message);
  const id = String(randomInt(1, CHOSEN_LEASE_MAX));
  return new Repeatable('Lease/LeaseGrant', LeaseGrantRequest.encode({ ttl, id }).finish(), id);
}

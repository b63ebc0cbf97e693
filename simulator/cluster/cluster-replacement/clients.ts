/**
 * Clients that hold a lock and a watch while their cluster is replaced. They only record what they believe;
 * the world checks it.
 */
import { decode, type Int64 } from '#core/protobuf/index.js';
import {
  CompareTarget,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  RangeResponse,
  TxnResponse,
  WatchResponse,
} from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest, Settlement } from '#library/session/session-types.js';
import { ClientProcess } from '../clients/client-process.js';
import {
  ApiClient,
  encoded,
  waitFor,
  type ClientSetup,
  type OpenCall,
  type Script,
} from '../etcd-api/client.js';

export const WATCHED_KEY = 'config';
/** Longer than a run, so that no lock ends because its lease has expired. */
const TTL = 600;
const KEEP_ALIVE_EVERY_MS = 1_000;
const WRITE_PAUSE_MS = 300;

export class Beliefs {
  /** The ids of the leases and sessions that the cluster has given to this client. */
  readonly ids = new Set<Int64>();
  lock: 'waiting' | 'held' | 'lost' = 'waiting';
  /** `unknowable`: etcd's API gave the proxy nothing by which to tell the histories apart. */
  watch: 'new' | 'open' | 'ended' | 'unknowable' = 'new';
  /** The watch has all changes after `from`, up to `revision`. */
  from = 0;
  revision = 0;
  readonly values: string[] = [];

  take({ header, events, created }: WatchResponse): void {
    if (created && this.watch !== 'new') return;
    this.revision = header?.revision ?? 0;
    if (this.watch === 'new') [this.watch, this.from] = ['open', this.revision];
    this.values.push(...events.map(({ kv }) => kv?.value ?? ''));
  }
}

/**
 * As the library: it has a session, and loses its lock with its lease or with its watch.
 * It also writes and reads the watched key.
 */
export class LibraryClient extends ClientProcess {
  readonly beliefs = new Beliefs();
  isWriting = true;
  acknowledgedWrites = 0;
  private readonly waiting = new Map<number, (settlement: Settlement) => void>();

  protected override boot(): void {
    super.boot();
    this.watch();
    this.write();
    this.call(encodeRequest('LeaseGrant', { TTL }), (response) => {
      const { ID } = decode(LeaseGrantResponse, response);
      this.beliefs.ids.add(ID);
      this.tryLock(ID);
    });
  }

  private watch(): void {
    this.waiting.set(this.nextId, () => {
      this.beliefs.watch = 'ended';
      this.beliefs.lock = 'lost';
    });
    this.send(encodeRequest('Watch', { createRequest: { key: WATCHED_KEY } }), { streams: true });
  }

  private write(): void {
    if (!this.isWriting) return;
    const value = `${this.name}.${this.nextId}`;
    this.call(encodeRequest('Put', { key: WATCHED_KEY, value }), () => this.acknowledgedWrites++);
    this.call(encodeRequest('Range', { key: WATCHED_KEY }), () => undefined);
    this.after(this.random.exponential(WRITE_PAUSE_MS), () => this.write());
  }

  private tryLock(lease: Int64): void {
    const compare = [{ key: 'job', target: CompareTarget.CREATE, createRevision: 0 }];
    const success = [{ requestPut: { key: 'job', lease } }];
    this.call(encodeRequest('Txn', { compare, success }), (response) => {
      if (!decode(TxnResponse, response).succeeded) return;
      this.beliefs.lock = 'held';
      this.keepAlive(lease);
    });
  }

  private keepAlive(ID: Int64): void {
    this.call(encodeRequest('LeaseKeepAlive', { ID }), (response) => {
      if (decode(LeaseKeepAliveResponse, response).TTL <= 0) this.beliefs.lock = 'lost';
    });
    this.after(KEEP_ALIVE_EVERY_MS, () => this.keepAlive(ID));
  }

  private call(request: EncodedRequest, onSuccess: (response: Uint8Array) => void): void {
    this.waiting.set(this.nextId, (settlement) => {
      if (settlement.requestId !== null) this.beliefs.ids.add(settlement.requestId.session);
      if (settlement.outcome === 'ok') onSuccess(settlement.payload);
    });
    this.send(request);
  }

  protected settle(callId: number, settlement: Settlement): void {
    this.after(0, () => this.waiting.get(callId)?.(settlement));
  }

  protected override message(callId: number, _number: number, payload: Uint8Array): void {
    this.beliefs.take(decode(WatchResponse, payload));
    this.after(0, () => this.taken(callId));
  }
}

/** Reads the names of all earlier visitors, and then adds its own. */
export class Visitor extends ClientProcess {
  /** It is null until the read has succeeded. */
  seen: string[] | null = null;
  isAcknowledged = false;

  protected override boot(): void {
    super.boot();
    this.send(encodeRequest('Range', { key: 'visitor', rangeEnd: 'visitos' }));
  }

  protected settle(_callId: number, settlement: Settlement): void {
    if (settlement.outcome !== 'ok') return;
    if (this.seen !== null) this.isAcknowledged = true;
    else {
      this.seen = decode(RangeResponse, settlement.payload).kvs.map(({ key }) => key);
      this.after(0, () => this.send(encodeRequest('Put', { key: this.name, value: '' })));
    }
  }
}

/**
 * As etcd's Go client: it knows only its lease, and creates its watch again after the last revision if the stream ends.
 */
export class EtcdClient extends ApiClient {
  readonly beliefs = new Beliefs();
  /** The cluster was replaced while this client ran. */
  isOfEarlierLife = false;

  constructor(setup: ClientSetup) {
    super(setup, 'ada');
  }

  protected *work(): Script {
    const { beliefs } = this;
    this.run(this.watch());
    const granted = yield* this.call('LeaseGrant', encoded('LeaseGrant', { TTL }));
    if (granted.outcome !== 'ok') return;
    const { ID } = decode(LeaseGrantResponse, granted.payload);
    beliefs.ids.add(ID);
    const locked = yield* this.call('Lock', encoded('Lock', { name: 'lock', lease: ID }));
    if (locked.outcome === 'ok') beliefs.lock = 'held';
    while (beliefs.lock === 'held') {
      yield* this.pause(KEEP_ALIVE_EVERY_MS);
      const kept = yield* this.call('LeaseKeepAlive', encoded('LeaseKeepAlive', { ID }));
      if (kept.outcome === 'ok' && decode(LeaseKeepAliveResponse, kept.payload).TTL <= 0)
        beliefs.lock = 'lost';
    }
  }

  private *watch(): Script {
    const { beliefs } = this;
    while (beliefs.watch !== 'ended') {
      yield* waitFor((resume) => {
        const call: OpenCall = this.open('Watch', '', {
          response: (data) => {
            this.takeResponse(decode(WatchResponse, data));
            call.read();
          },
          ended: resume,
        });
        const startRevision = beliefs.watch === 'new' ? 0 : beliefs.revision + 1;
        call.send(encoded('Watch', { createRequest: { key: WATCHED_KEY, startRevision } }));
      });
      yield* this.pause(100);
    }
  }

  private takeResponse(response: WatchResponse): void {
    const { beliefs } = this;
    const isOvertaken = (response.header?.revision ?? 0) >= beliefs.revision;
    if (response.created && this.isOfEarlierLife && isOvertaken) beliefs.watch = 'unknowable';
    else if (response.compactRevision > 0) beliefs.watch = 'ended';
    else beliefs.take(response);
  }
}

/**
 * The server for tests of the command line, in memory: one node that always leads and keeps every revision. With
 * `mute`, it does not answer writes. It uses the real messages of the protocol.
 */
import {
  CompareTarget,
  Operation,
  OperationResult,
  type Change,
  type Compare,
  type DeleteRequest,
  type KeyValue,
  type PutRequest,
  type RangeRequest,
  type TxnRequest,
} from '../../../../proto/generated/relevo/v1/kv.js';
import {
  emptyReply,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '../../../../core/call/frames.js';
import type { LinkEvents, Transport } from '../../index.js';

type State = ReadonlyMap<string, KeyValue>;

const FIRST_SESSION = 7;

export class MemoryNode implements Transport {
  /** Writes are carried out, but not answered. */
  mute = false;
  /** Requests about leases are not answered. */
  deaf = false;
  /** All connections are refused. */
  down = false;
  /** Plants a fault: how often the write with this sequence number is applied. It is acknowledged in any case. */
  timesApplied: (sequence: number) => number = () => 1;
  /** All requests, in the order of their arrival. */
  readonly requests: Request[] = [];
  /** The states by revision. A store begins at revision 1. */
  readonly #states: State[] = [new Map(), new Map()];
  /** By `session:sequence`. */
  readonly #answers = new Map<string, Reply>();
  #sessions = 0;
  /** The open watches, which get each new state. */
  readonly #watching = new Set<() => void>();
  /** Sends the progress of a watch, by its id. */
  readonly #progress = new Map<number, () => void>();
  /** Seconds to live by id. They never expire. */
  readonly #leases = new Map<number, number>();

  dial(_endpoint: string, events: LinkEvents): { send(requests: Request[]): void; close(): void } {
    const later = (work: () => void): void => {
      setImmediate(work);
    };
    if (this.down) {
      later(() => {
        events.lost('connection refused', false);
      });
      return { send: () => undefined, close: () => undefined };
    }
    later(() => {
      events.connected({
        protocol: 1,
        clusterId: 'memory',
        name: 'memory',
        nodeId: 1,
        requestsMax: 1_000,
        bytesMax: 1_000_000,
        sessionTimeoutMs: 60_000,
        release: '0.1.0',
      });
    });
    return {
      send: (requests) => {
        this.requests.push(...requests);
        later(() => {
          for (const request of requests) {
            if (request.kind === RequestKind.watch) this.#watch(request, events);
          }
          const replies = requests.map((request) => this.#answer(request));
          events.replies(replies.filter((reply) => reply !== null));
          for (const tell of this.#watching) tell();
          for (const { kind, id, credit } of requests) {
            if (kind === RequestKind.grant && credit === 0) this.#progress.get(id)?.();
          }
        });
      },
      close: () => undefined,
    };
  }

  get watches(): number {
    return this.#watching.size;
  }

  get revision(): number {
    return this.#states.length - 1;
  }

  #answer(request: Request): Reply | null {
    const reply = { ...emptyReply(request.id, Outcome.ok), servedBy: 1 };
    switch (request.kind) {
      case RequestKind.openSession:
        this.#sessions += 1;
        return { ...reply, session: FIRST_SESSION + this.#sessions - 1 };
      case RequestKind.write: {
        const requestId = `${request.session}:${request.sequence}`;
        const known = this.#answers.get(requestId);
        if (known !== undefined) return { ...known, id: request.id };
        const times = this.timesApplied(request.sequence);
        for (let extra = 1; extra < times; extra += 1) this.#run(request.payload, true);
        const answer = { ...reply, payload: this.#run(request.payload, times > 0) };
        this.#answers.set(requestId, answer);
        return this.mute ? null : answer;
      }
      case RequestKind.leaderRead:
        return this.deaf ? null : this.#aboutLeases(reply, Operation.decode(request.payload));
      case RequestKind.read:
      case RequestKind.staleRead: {
        const linearizable = request.kind === RequestKind.read;
        return { ...reply, linearizable, payload: this.#run(request.payload, false) };
      }
      case RequestKind.watch:
      case RequestKind.grant:
      case RequestKind.cancel:
        return null;
      default:
        return reply;
    }
  }

  /** Sends the changes of each revision, in one message. */
  #watch({ id, payload }: Request, events: LinkEvents): void {
    const { kind } = Operation.decode(payload);
    if (kind?.$case !== 'watch') throw new Error(`a watch of kind ${kind?.$case}`);
    const { key, rangeEnd, from } = kind.value;
    let next = from === 0 ? this.revision + 1 : from;
    const send = (number: number, changes: Change[]): void => {
      const value = { revision: next - 1, changes, partial: false, oldest: 0 };
      const message = OperationResult.encode({ kind: { $case: 'watch', value } }).finish();
      const reply = { ...emptyReply(id, Outcome.ok), more: true, number, payload: message };
      events.replies([reply]);
    };
    const tell = (): void => {
      for (; next <= this.revision; next += 1) {
        const before = within(this.#states[next - 1] ?? new Map(), key, rangeEnd);
        const after = within(this.#states[next] ?? new Map(), key, rangeEnd);
        const puts = after.filter(({ modRevision }) => modRevision === next);
        const names = new Set(after.map((pair) => nameOf(pair.key)));
        const gone = before.filter((pair) => !names.has(nameOf(pair.key)));
        const deletions = gone.map((pair) => ({ ...pair, modRevision: next, version: 0 }));
        const changes = [...puts, ...deletions].map((pair) => ({ pair }));
        next += 1;
        if (changes.length > 0) send(1, changes);
        next -= 1;
      }
    };
    send(0, []);
    this.#watching.add(tell);
    this.#progress.set(id, () => send(1, []));
  }

  #aboutLeases(reply: Reply, { kind }: Operation): Reply {
    const encoded = (result: OperationResult['kind']): Reply => ({
      ...reply,
      payload: OperationResult.encode({ kind: result }).finish(),
    });
    if (kind?.$case === 'leaseList') {
      const leases = [...this.#leases].map(([lease, ttl]) => ({ lease, ttl, granted: lease }));
      return encoded({ $case: 'leaseList', value: { leases, more: false } });
    }
    if (kind?.$case !== 'leaseKeepAlive' && kind?.$case !== 'leaseTimeToLive') {
      throw new Error(`a request about leases of kind ${kind?.$case}`);
    }
    const { lease } = kind.value;
    const ttl = this.#leases.get(lease);
    if (ttl === undefined) {
      return { ...reply, outcome: Outcome.refused, code: 'lease-not-found', message: 'it is gone' };
    }
    if (kind.$case === 'leaseKeepAlive')
      return encoded({ $case: 'leaseKeepAlive', value: { ttl } });
    const pairs = [...this.#state().values()].filter((pair) => pair.lease === lease);
    const keys = kind.value.keys ? pairs.map(({ key }) => key) : [];
    const value = { lease, ttl, grantedTtl: ttl, keys, keyCount: pairs.length };
    return encoded({ $case: 'leaseTimeToLive', value });
  }

  #run(payload: Uint8Array, writes: boolean): Uint8Array {
    const state = new Map(this.#state());
    const revision = this.revision + 1;
    const result = this.#apply(Operation.decode(payload), state, revision);
    const changed = [...state.values()].some((pair) => pair.modRevision === revision);
    if (writes && (changed || state.size !== this.#state().size)) this.#states.push(state);
    return OperationResult.encode(result).finish();
  }

  #apply(operation: Operation, state: Map<string, KeyValue>, revision: number): OperationResult {
    const { kind } = operation;
    switch (kind?.$case) {
      case 'put':
        return put(kind.value, state, revision);
      case 'delete':
        return remove(kind.value, state, revision);
      case 'range':
        return this.#range(kind.value, state);
      case 'txn':
        return this.#txn(kind.value, state, revision);
      case 'leaseGrant': {
        const { ttl, lease: asked } = kind.value;
        const lease = asked === 0 ? 100 + this.#leases.size : asked;
        this.#leases.set(lease, ttl);
        const value = { revision: this.revision, lease, ttl };
        return { kind: { $case: 'leaseGrant', value } };
      }
      case 'leaseRevoke': {
        const { lease } = kind.value;
        this.#leases.delete(lease);
        for (const [key, pair] of state) if (pair.lease === lease) state.delete(key);
        return { kind: { $case: 'leaseRevoke', value: { revision } } };
      }
      default:
        throw new Error(`an operation of kind ${kind?.$case}, which this node does not know`);
    }
  }

  #range(request: RangeRequest, now: State): OperationResult {
    const state = request.revision === 0 ? now : (this.#states[request.revision] ?? now);
    const found = within(state, request.key, request.rangeEnd);
    const limited = request.limit === 0 ? found : found.slice(0, request.limit);
    const pairs = request.countOnly
      ? []
      : limited.map((pair) => (request.keysOnly ? { ...pair, value: new Uint8Array(0) } : pair));
    const more = limited.length < found.length;
    return {
      kind: {
        $case: 'range',
        value: { revision: this.revision, pairs, more, count: found.length, readGone: false },
      },
    };
  }

  #txn(request: TxnRequest, state: Map<string, KeyValue>, revision: number): OperationResult {
    const succeeded = request.compares.every((compare) => holds(compare, state));
    const branch = succeeded ? request.success : request.failure;
    const results = branch.map((operation) => this.#apply(operation, state, revision));
    return { kind: { $case: 'txn', value: { revision, succeeded, results, readGone: false } } };
  }

  #state(): State {
    return this.#states.at(-1) ?? new Map();
  }
}

function put(request: PutRequest, state: Map<string, KeyValue>, revision: number): OperationResult {
  const name = nameOf(request.key);
  const before = state.get(name);
  state.set(name, {
    key: request.key,
    value: request.value,
    createRevision: before?.createRevision ?? revision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    lease: request.lease,
  });
  return { kind: { $case: 'put', value: { revision, readGone: false } } };
}

function remove(
  request: DeleteRequest,
  state: Map<string, KeyValue>,
  revision: number,
): OperationResult {
  const found = within(state, request.key, request.rangeEnd);
  for (const pair of found) state.delete(nameOf(pair.key));
  return {
    kind: {
      $case: 'delete',
      value: { revision, deleted: found.length, previous: [], readGone: false },
    },
  };
}

function within(state: State, key: Uint8Array, rangeEnd: Uint8Array): KeyValue[] {
  const from = nameOf(key);
  const end = nameOf(rangeEnd);
  return [...state.entries()]
    .filter(([name]) => {
      if (end === '') return name === from;
      return name >= from && (end === '\0' || name < end);
    })
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, pair]) => pair);
}

/** Only comparisons for equality, because the command line uses no others. */
function holds(compare: Compare, state: State): boolean {
  const pair = state.get(nameOf(compare.key));
  switch (compare.target) {
    case CompareTarget.COMPARE_TARGET_VALUE:
      return pair !== undefined && nameOf(pair.value) === nameOf(compare.value);
    case CompareTarget.COMPARE_TARGET_VERSION:
      return (pair?.version ?? 0) === compare.number;
    case CompareTarget.COMPARE_TARGET_MOD:
      return (pair?.modRevision ?? 0) === compare.number;
    default:
      throw new Error(`the comparison of ${compare.target} is not known here`);
  }
}

function nameOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

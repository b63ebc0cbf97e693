/** The clients of a benchmark. They have the same interface, so all systems get the same operations. */
import { encode, MessageReader } from '../../core/protobuf/index.js';
import {
  CompareResult,
  CompareTarget,
  PutRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
} from '../../proto/generated/messages.js';
import { ClientConnection } from '../../runtime/rpc/session/index.js';
import { Relevo } from '../../services/client/index.js';

export interface BenchClient {
  put(key: Buffer, value: Buffer): Promise<unknown>;
  get(key: Buffer, isStale: boolean): Promise<unknown>;
  /** Reads the keys from `key` up to `end`. */
  list(key: Buffer, end: Buffer): Promise<unknown>;
  /** A transaction that puts the value if the key exists. */
  update(key: Buffer, value: Buffer): Promise<unknown>;
  /** Opens a watch for each key, and resolves when all are open. They end with the client. */
  watch(keys: readonly Buffer[], changed: (events: number) => void): Promise<void>;
  close(): Promise<void>;
}

export async function relevoClient(endpoints: readonly string[]): Promise<BenchClient> {
  const relevo = await Relevo.connect(endpoints);
  const stale = { consistency: 'stale' } as const;
  return {
    put: (key, value) => relevo.put(key, value),
    get: (key, isStale) => relevo.get(key, isStale ? stale : undefined),
    update: (key, value) =>
      relevo.txn({
        compares: [{ key, target: 'version', result: 'greater', number: 0 }],
        success: [{ kind: 'put', key, value }],
      }),
    list: () => Promise.reject(new Error("lists are measured over etcd's API")),
    watch: () => Promise.reject(new Error("watches are measured over etcd's API")),
    close: () => relevo.close(),
  };
}

/** A proxy accepts 128 calls at a time on one connection. */
const CALLERS_PER_CONNECTION = 112;
const CREATED_TAG = 3 << 3;
const EVENT_TAG = (11 << 3) | 2;

/**
 * A client of etcd's API that costs only a few microseconds for a call, so that the results measure the server. It uses
 * the endpoints in turn, as etcd's own client does.
 */
export function etcdClient(endpoints: readonly string[], callers: number): BenchClient {
  const length = Math.ceil(callers / CALLERS_PER_CONNECTION / endpoints.length);
  const connections = Array.from({ length }, () =>
    endpoints.map((address) => new ClientConnection(address)),
  ).flat();
  let turn = 0;
  const next = (): ClientConnection => connections[turn++ % connections.length] as ClientConnection;
  return {
    put: (key, value) => next().call('/etcdserverpb.KV/Put', encode(PutRequest, { key, value })),
    get: (key, isStale) =>
      next().call('/etcdserverpb.KV/Range', encode(RangeRequest, { key, serializable: isStale })),
    list: (key, end) =>
      next().call('/etcdserverpb.KV/Range', encode(RangeRequest, { key, rangeEnd: end })),
    update: (key, value) => next().call('/etcdserverpb.KV/Txn', encodeUpdate(key, value)),
    watch: async (keys, changed) => {
      const shareOf = (place: number) => keys.filter((_, n) => n % connections.length === place);
      await Promise.all(connections.map((each, place) => watchAll(each, shareOf(place), changed)));
    },
    close: () => {
      for (const connection of connections) connection.destroy('the benchmark is over');
      return Promise.resolve();
    },
  };
}

function encodeUpdate(key: Buffer, value: Buffer): Uint8Array {
  return encode(TxnRequest, {
    compare: [{ key, target: CompareTarget.VERSION, result: CompareResult.GREATER, version: 0 }],
    success: [{ requestPut: { key, value } }],
  });
}

/** Counts the events without decoding them. */
function watchAll(
  connection: ClientConnection,
  keys: readonly Buffer[],
  changed: (events: number) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let created = 0;
    const stream = connection.open('/etcdserverpb.Watch/Watch', {
      received: (message) => {
        let events = 0;
        for (const reader = new MessageReader(message); reader.at < message.length;) {
          const tag = reader.tag();
          if (tag === EVENT_TAG) events += 1;
          if (tag === CREATED_TAG && ++created === keys.length) resolve();
          reader.skip(tag & 7, message.length);
        }
        changed(events);
      },
      ended: ({ details }) => reject(new Error(details)),
    });
    for (const key of keys) stream.write(encode(WatchRequest, { createRequest: { key } }), null);
  });
}

/** All access paths to a cluster, to compare the rights on each. */
import { request as requestPlain } from 'node:http';
import { request as requestTls } from 'node:https';
import { status, type Client, type Metadata, type ServiceError } from '@grpc/grpc-js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { LockClient } from '../../generated/etcd/lock.js';
import { KVClient, PutRequest, RangeRequest } from '../../generated/etcd/rpc.js';
import { AdminClient } from '#proto/generated/relevo/v1/admin.js';
import { ObserverClient } from '#proto/generated/relevo/v1/observe.js';
import { CODE_TRAILER } from '#runtime/rpc/errors.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { clientTlsOptions } from '#runtime/rpc/transport/client-tls.js';
import { openClient } from '#runtime/rpc/transport/open-client.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { Relevo } from '#library/index.js';

export interface Caller {
  readonly name: string;
  readonly password: string;
  /** The token of a login; undefined: nobody is logged in. */
  readonly token: string | undefined;
  /** Its certificate; null: the cluster has no TLS. */
  readonly identity: TlsIdentity | null;
  /** Connected to the proxy, and to a node. */
  readonly proxy: Relevo;
  readonly node: Relevo;
  readonly addresses: {
    readonly proxy: string;
    readonly node: string;
    /** The port of the dashboard. */
    readonly dashboard: number;
  };
}

type Ask = (caller: Caller) => Promise<unknown>;
type Asks = Readonly<Record<string, Ask>>;

export const OWN = 'app/a';
export const OTHER = 'secret/b';
const REFUSALS: ReadonlySet<unknown> = new Set([
  'not-authenticated',
  'permission-denied',
  status.PERMISSION_DENIED,
  status.UNAUTHENTICATED,
  'HTTP 400',
  'HTTP 403',
]);

/** Makes one unary call. `to`: default: the proxy. */
async function call<Opened extends Client>(
  { token, identity, addresses }: Caller,
  kind: Parameters<typeof openClient<Opened>>[0],
  start: (
    client: Opened,
    metadata: Metadata,
    done: (error: ServiceError | null) => void,
  ) => unknown,
  to: 'proxy' | 'node' = 'proxy',
): Promise<void> {
  const address = addresses[to];
  const client = openClient(kind, address, clientTlsOptions(identity, address));
  try {
    await new Promise<void>((resolve, reject) => {
      start(client, metadataOf({ token }), (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  } finally {
    client.close();
  }
}

/** Asks for the checksum of the first node. Everyone may ask for its id. */
function hashKeys(caller: Caller, to: 'proxy' | 'node'): Promise<void> {
  return call(
    caller,
    AdminClient,
    (client, metadata, done) =>
      client.cluster({}, (error, cluster) => {
        if (error !== null) done(error);
        else
          client.hashKeys(
            { node: cluster.nodes[0]?.state?.nodeId ?? 0, revision: 1 },
            metadata,
            done,
          );
      }),
    to,
  );
}

const range = (key: string): RangeRequest => {
  return { ...RangeRequest.decode(NO_BYTES), key: Buffer.from(key) };
};
const putOf = (key: string): PutRequest => ({
  ...PutRequest.decode(NO_BYTES),
  key: Buffer.from(key),
});

/** Reads a key through the JSON gateway. */
async function post({ token, identity, addresses }: Caller, key: string): Promise<void> {
  const headers = token === undefined ? {} : { authorization: token };
  const url = `//${addresses.proxy}/v3/kv/range`;
  const code = await new Promise<number | undefined>((resolve, reject) => {
    const options = { method: 'POST', headers, agent: false };
    const asked =
      identity === null
        ? requestPlain(`http:${url}`, options)
        : requestTls(`https:${url}`, { ...options, ...identity.material.options });
    asked.on('response', (response) => {
      response.resume();
      response.on('end', () => resolve(response.statusCode));
    });
    asked.on('error', reject);
    asked.end(JSON.stringify({ key: Buffer.from(key).toString('base64') }));
  });
  // 400: no user; 403: not permitted.
  if (code !== 200) throw Object.assign(new Error(), { code: `HTTP ${code}` });
}

export const DASHBOARD_TOKEN = 'the-token-of-this-dashboard-0123456789';

async function dashboard({ token, addresses }: Caller, path: string, body?: object): Promise<void> {
  const { ok } = await fetch(`http://127.0.0.1:${addresses.dashboard}/api/${path}`, {
    headers: { 'x-dashboard-token': DASHBOARD_TOKEN, authorization: token ?? '' },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  });
  if (!ok) throw Object.assign(new Error(), { code: 'permission-denied' });
}

const firstOf = async (relevo: Relevo, key: string): Promise<unknown> => {
  for await (const message of relevo.watch(key)) return message;
  return null;
};

/** What a reader of `app/` may do. Nobody may do anything without a login. */
export const MAY_READ: Asks = {
  'read through the proxy': ({ proxy }) => proxy.get(OWN),
  'read at a node': ({ node }) => node.get(OWN),
  'read what a node has': ({ node }) => node.get(OWN, { consistency: 'stale' }),
  watch: ({ proxy }) => firstOf(proxy, OWN),
  'read the history of a key': ({ proxy }) => proxy.history(OWN),
  'ask who changed a key': ({ proxy }) => proxy.describeRevisions([{ revision: 2, key: OWN }]),
  'etcd: Range': (caller) =>
    call(caller, KVClient, (client, ...others) => client.range(range(OWN), ...others)),
  'JSON gateway': (caller) => post(caller, OWN),
};

/** What only root may do. */
export const MAY_NOT: Asks = {
  'read another key': ({ proxy }) => proxy.get(OTHER),
  'read another key at a node': ({ node }) => node.get(OTHER),
  'read another key that a node has': ({ node }) => node.get(OTHER, { consistency: 'stale' }),
  'read all keys': ({ proxy }) => proxy.range({ all: true }),
  'watch another key': ({ proxy }) => firstOf(proxy, OTHER),
  'read the history of another key': ({ proxy }) => proxy.history(OTHER),
  'ask who changed another key': ({ proxy }) =>
    proxy.describeRevisions([{ revision: 2, key: OTHER }]),
  write: ({ proxy }) => proxy.put(OWN, '2'),
  'write at a node': ({ node }) => node.put(OWN, '2'),
  delete: ({ proxy }) => proxy.delete(OWN),
  'change users': ({ proxy, name }) => proxy.auth.addUser(`of ${name}`, null),
  'etcd: Range': (caller) =>
    call(caller, KVClient, (client, ...others) => client.range(range(OTHER), ...others)),
  'etcd: Put': (caller) =>
    call(caller, KVClient, (client, ...others) => client.put(putOf(OWN), ...others)),
  'etcd: Lock': (caller) =>
    call(caller, LockClient, (client, ...others) =>
      client.lock({ name: Buffer.from(OTHER), lease: '0' }, ...others),
    ),
  'JSON gateway': (caller) => post(caller, OTHER),
  'move the leader, through the proxy': ({ proxy }) => proxy.cluster.transfer(0),
  'move the leader, at a node': ({ node }) => node.cluster.transfer(0),
  'hash the keys, through the proxy': (caller) => hashKeys(caller, 'proxy'),
  'hash the keys, at a node': (caller) => hashKeys(caller, 'node'),
  'see the files of a node': (caller) =>
    call(caller, ObserverClient, (client, ...others) => client.listFiles({}, ...others), 'node'),
};

/** Only with a password, because browsers show no certificate. */
export const DASHBOARD: Asks = {
  'see the keys of a node on the dashboard': (caller) => dashboard(caller, 'keys?prefix='),
  'see the logs on the dashboard': (caller) => dashboard(caller, 'state'),
  'read another key in the data browser': (caller) =>
    dashboard(caller, 'v3/kv/range', { key: btoa(OTHER) }),
};

/** For each access path, `done` or `refused`. Rejects with every other error. */
export async function tried(asks: Asks, caller: Caller): Promise<Record<string, string>> {
  const outcomes: [string, string][] = [];
  for (const [name, ask] of Object.entries(asks)) outcomes.push([name, await told(ask, caller)]);
  return Object.fromEntries(outcomes);
}

async function told(ask: Ask, caller: Caller): Promise<string> {
  try {
    await ask(caller);
    return 'done';
  } catch (error) {
    if (isRefusal(error)) return 'refused';
    throw error;
  }
}

/** Whether the caller lacks a login or a right. The first has no gRPC status of its own, as in etcd. */
export function isRefusal(error: unknown): boolean {
  const { code, metadata } = error as Partial<ServiceError>;
  return REFUSALS.has(code) || REFUSALS.has(metadata?.get(CODE_TRAILER)[0]);
}

export const all = (asks: object, outcome: 'done' | 'refused'): Record<string, string> =>
  Object.fromEntries(Object.keys(asks).map((name) => [name, outcome]));

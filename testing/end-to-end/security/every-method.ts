/**
 * Calls every method in the table of methods for a key, a lease and a user that are not the caller's. The requests are
 * made from the descriptions of the messages. So a new method must refuse them, unless users.long.test.ts lists it.
 */
import { Client, status, type ServiceError } from '@grpc/grpc-js';
import {
  ALL_METHODS,
  type Method,
  type MethodName,
  type NodeMethodName,
} from '#core/api/methods.js';
import { decode, encode, type Field, type Int64, type MessageType } from '#core/protobuf/index.js';
import { WatchResponse } from '#proto/generated/messages.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { clientTlsOptions } from '#runtime/rpc/transport/client-tls.js';
import { openClient } from '#runtime/rpc/transport/open-client.js';
import { Calls, DEFAULT_CALL, encodeRequest, networkTransport } from '#library/index.js';
import { isRefusal, OTHER, type Caller } from './ways-in.js';

const TIMEOUT_MS = 10_000;
/** The fields that do not accept any text. */
const TEXTS: Partial<Record<string, string>> = {
  action: 'remove',
  purpose: 'hash',
  hashedPassword: '',
  peerURLs: 'http://127.0.0.1:16790',
};

/**
 * The methods that are not refused for lack of a login or a right. At a proxy they are calls of gRPC, and at a node
 * requests on the envelope stream. `lease`: the key `OTHER` is attached to it.
 */
export async function allowedMethods(
  caller: Caller,
  at: 'proxy' | 'node',
  lease: Int64,
): Promise<MethodName[]> {
  const allowed: MethodName[] = [];
  const ask = at === 'proxy' ? askProxy : askNode;
  for (const method of ALL_METHODS) {
    // A login proves a password, and no right.
    if (method.route === 'login' || (at === 'node' && method.route === 'proxy')) continue;
    try {
      await ask(caller, method, messageOf(method.request, lease));
      allowed.push(method.name);
    } catch (error) {
      if (!isRefusal(error)) allowed.push(method.name);
    }
  }
  return allowed.sort();
}

/** Of a oneof it has the first field, and of a list one element. */
function messageOf(type: MessageType, lease: Int64): object {
  const fields = type.fields.filter(
    (field) =>
      field.oneof === '' || field === type.fields.find(({ oneof }) => oneof === field.oneof),
  );
  return Object.fromEntries(
    fields.map((field) => {
      const value = field.type === null ? valueOf(field, lease) : messageOf(field.type(), lease);
      return [field.name, field.isRepeated ? [value] : value];
    }),
  );
}

function valueOf({ kind, name }: Field, lease: Int64): unknown {
  if (kind === 'bytes') return name === 'rangeEnd' ? '' : OTHER;
  if (kind === 'string') return TEXTS[name] ?? 'other';
  if (kind === 'id') return name === 'watchId' ? 0 : lease;
  if (kind === 'bool') return name === 'keys' || name === 'secrets';
  // A write with a lease and a time to live would be refused as invalid, before its rights are checked.
  if (name === 'ttl' || name === 'ttlMs') return 0;
  // An alarm is activated, not only listed.
  if (name === 'action') return 1;
  return kind === 'enum' || /^(min|max)/.test(name) ? 0 : 1;
}

/** On the wire, each kind of call is a pair of streams. The first response or the status decides. */
async function askProxy(
  { token, identity, addresses }: Caller,
  method: Method,
  request: object,
): Promise<void> {
  const client = openClient(Client, addresses.proxy, clientTlsOptions(identity, addresses.proxy));
  const same = (bytes: Uint8Array): Buffer => Buffer.from(bytes);
  const deadline = Date.now() + TIMEOUT_MS;
  const call = client.makeBidiStreamRequest(method.path, same, same, metadataOf({ token }), {
    deadline,
  });
  call.write(encode(method.request, request));
  if (!method.requestStream) call.end();
  const response = await new Promise<Uint8Array>(
    (resolve, reject: (error: ServiceError) => void) => {
      call.on('data', resolve).on('error', reject);
    },
  ).finally(() => {
    call.cancel();
    client.close();
  });
  // etcd refuses a watch with a response.
  const reason =
    method.response === WatchResponse ? decode(WatchResponse, response).cancelReason : '';
  if (/permission denied|user name is empty/.test(reason)) {
    throw Object.assign(new Error(reason), { code: status.PERMISSION_DENIED });
  }
}

async function askNode(
  { token, identity, addresses }: Caller,
  { name }: Method,
  request: object,
): Promise<void> {
  const calls = new Calls([addresses.node], networkTransport('test', '', identity), TIMEOUT_MS);
  await new Promise<unknown>((resolve, reject) => {
    const settings = { ...DEFAULT_CALL, caller: { token }, onMessage: resolve };
    calls.call(encodeRequest(name as NodeMethodName, request), settings, resolve).catch(reject);
  }).finally(() => calls.abort());
}

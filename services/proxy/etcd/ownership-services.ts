/** v3lockpb.Lock and v3electionpb.Election, built on the other services of etcd's API. */
import {
  status,
  type Server,
  type ServerWritableStream,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  ElectionService,
  LeaderKey,
  type CampaignRequest,
  type LeaderRequest,
  type ProclaimRequest,
  type ResignRequest,
} from '../../../proto/generated/etcd/election.js';
import {
  LockService,
  type LockRequest,
  type UnlockRequest,
} from '../../../proto/generated/etcd/lock.js';
import { KeyValue, OwnershipResponse } from '../../../proto/generated/etcd/passing.js';
import type { Calls } from '../../client/index.js';
import type { UnaryCalls } from '../unary-calls.js';
import { EtcdError, failureOf } from './errors.js';
import type { Served } from './gateway.js';
import { clientOf, ownApi, type Client } from './own-api.js';
import { Ownership, rangeOf, type Owner } from './ownership.js';
import { send } from './range-calls.js';
import type { WatchCodec } from './watch-service.js';

/** `services`: those that are there already. Returns them and the new ones. */
export function addOwnershipServices(
  server: Server,
  services: readonly Served[],
  { calls, watches }: { readonly calls: UnaryCalls; readonly watches: Calls },
  words: WatchCodec<unknown>,
): readonly Served[] {
  const ownership = new Ownership(ownApi(services), watches, words);
  const added: readonly Served[] = [
    [withIds(LockService), lockService(calls, ownership)],
    [withIds(ElectionService), electionService(calls, ownership)],
  ];
  for (const [definition, implementation] of added) {
    server.addService(definition, implementation as never);
  }
  return [...services, ...added];
}

/** In the generated responses, ids of 64 bits are numbers. */
function withIds(service: ServiceDefinition): ServiceDefinition {
  const responseSerialize = (response: OwnershipResponse): Buffer =>
    Buffer.from(OwnershipResponse.encode(response).finish());
  const methods = Object.entries(service).map(([name, method]) => {
    return [name, { ...method, responseSerialize }];
  });
  return Object.fromEntries(methods) as ServiceDefinition;
}

function lockService(calls: UnaryCalls, ownership: Ownership) {
  const handler = handlers(calls);
  return {
    lock: handler(async ({ name, lease }: LockRequest, client) => {
      const { header, key } = await ownership.win(name, lease, NO_BYTES, client);
      return { header, content: key };
    }),
    unlock: handler(async ({ key }: UnlockRequest, client) => {
      return { header: await ownership.delete(key, client), content: NO_BYTES };
    }),
  };
}

function electionService(calls: UnaryCalls, ownership: Ownership) {
  const handler = handlers(calls);
  return {
    campaign: handler(async ({ name, lease: given, value }: CampaignRequest, client) => {
      const { header, key, created, lease } = await ownership.win(name, given, value, client);
      const content = LeaderKey.encode({ name, key, rev: created, lease }).finish();
      return { header, content };
    }),
    proclaim: handler(async ({ leader, value }: ProclaimRequest, client) => {
      const { succeeded, header } = await ownership.change(ownerOf(leader), value, client);
      if (!succeeded) throw new EtcdError(status.UNKNOWN, 'election: not leader');
      return { header, content: NO_BYTES };
    }),
    leader: handler(async ({ name }: LeaderRequest, client) => {
      const { header, oldestFirst } = await ownership.candidates(name, client, 1);
      const [content] = oldestFirst;
      if (content === undefined) throw new EtcdError(status.UNKNOWN, 'election: no leader');
      return { header, content };
    }),
    observe: (call: ServerWritableStream<LeaderRequest, OwnershipResponse>) => {
      observe(call, ownership).catch((error: unknown) => {
        if (!call.cancelled) call.emit('error', failureOf(error));
      });
    },
    resign: handler(async ({ leader }: ResignRequest, client) => {
      const { header } = await ownership.change(ownerOf(leader), null, client);
      return { header, content: NO_BYTES };
    }),
  };
}

function handlers(calls: UnaryCalls) {
  return <Request>(answer: (request: Request, client: Client) => Promise<OwnershipResponse>) =>
    calls.handler<Request, OwnershipResponse>(
      (request, _ask, call) => answer(request, clientOf(call)),
      failureOf,
    );
}

function ownerOf(leader: LeaderKey | undefined): Owner {
  if (leader === undefined) {
    throw new EtcdError(status.UNKNOWN, '"leader" field must be provided');
  }
  return { key: leader.key, created: leader.rev, lease: leader.lease };
}

/** Sends each leader, and its newest value whenever that has changed. As in etcd, a value that is soon replaced may be left out. */
async function observe(
  call: ServerWritableStream<LeaderRequest, OwnershipResponse>,
  ownership: Ownership,
): Promise<void> {
  const { name } = call.request;
  const client = clientOf(call);
  let sent: Uint8Array = NO_BYTES;
  while (!call.cancelled) {
    const { header, oldestFirst } = await ownership.candidates(name, client, 1);
    const [leader] = oldestFirst;
    if (leader !== undefined && Buffer.compare(leader, sent) !== 0) {
      await send(call, { header, content: leader });
    }
    sent = leader ?? NO_BYTES;
    const keys =
      leader === undefined
        ? rangeOf(name)
        : { key: KeyValue.decode(leader).key, rangeEnd: NO_BYTES };
    await ownership.changed(keys, header.revision, client);
  }
}

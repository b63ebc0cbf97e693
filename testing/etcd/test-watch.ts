/** Watches of etcd's API for a test with a proxy. They end with that test. */
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { NO_BYTES, RequestKind } from '#core/envelope/frames.js';
import { decode } from '#core/protobuf/index.js';
import { Position } from '#proto/generated/messages.js';
import type { PortsDecorator } from '#services/proxy/process/start.js';
import { afterTest, until } from '../end-to-end/fixture.js';
import { WatchCreateRequest, WatchResponse, WatchService } from '../generated/etcd/rpc.js';

/** Like `openWatch`, but it waits until the watch is created. */
export async function watch(...args: Parameters<typeof openWatch>): Promise<string[]> {
  const { seen, isCreated } = openWatch(...args);
  await until('the watch is created', () => isCreated() || seen.includes('broken'));
  return seen;
}

/**
 * `seen` grows: the key of each event, `progress` for a message without events, `ended` for a
 * cancellation, and `broken`.
 */
export function openWatch(address: string, keys: Partial<WatchCreateRequest>, token = '') {
  const client = new Client(address, credentials.createInsecure(), {
    'grpc.max_receive_message_length': -1,
  });
  const { path, requestSerialize } = WatchService.watch;
  const stream = client.makeBidiStreamRequest(
    path,
    requestSerialize,
    (bytes) => WatchResponse.decode(bytes),
    Metadata.fromHttp2Headers(token === '' ? {} : { token }),
  );
  afterTest(() => client.close());
  afterTest(() => stream.cancel());
  const seen: string[] = [];
  let isCreated = false;
  stream.on('error', () => seen.push('broken'));
  stream.on('data', ({ created, canceled, events }: WatchResponse) => {
    isCreated ||= created;
    seen.push(...events.map((event) => Buffer.from(event.kv?.key ?? []).toString()));
    if (canceled) seen.push('ended');
    else if (!created && events.length === 0) seen.push('progress');
  });
  const value = { ...WatchCreateRequest.decode(NO_BYTES), ...keys };
  stream.write({ requestUnion: { $case: 'createRequest', value } });
  return { seen, isCreated: () => isCreated };
}

/** Notes which member serves the only watch, and from which revision another member would continue it. */
export function watchPlace() {
  const place = { member: -1, next: 0 };
  const decorate: PortsDecorator = (ports) => ({
    ...ports,
    toNode: (node, requests) => {
      if (requests.some(({ kind }) => kind === RequestKind.watch)) place.member = node - 1;
      ports.toNode(node, requests);
    },
    toClient: (connection, replies) => {
      for (const { position } of replies) {
        if (position.length > 0) place.next = decode(Position, position).revision;
      }
      ports.toClient(connection, replies);
    },
  });
  return { place, decorate };
}

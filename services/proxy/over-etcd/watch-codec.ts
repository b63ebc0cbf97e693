/** How watches and their events are written for an etcd cluster. Events stay encoded. */
import { WatchCreateRequest } from '../../../proto/generated/etcd/rpc.js';
import { Event, WatchResponse } from '../../../proto/generated/etcd/passing.js';
import type { WatchCodec } from '../etcd/watch-service.js';
import { payloadOf } from './call.js';
import type { EtcdMembers } from './members.js';
import { withoutRecords } from './records.js';

const ALL_KEYS = Uint8Array.of(0);

export function watchCodec(members: EtcdMembers): WatchCodec<Uint8Array> {
  return {
    payloadFor: (request) => {
      const key = request.key.length === 0 ? ALL_KEYS : request.key;
      // The proxy needs the progress to go on at another member, and gives its own ids.
      const wanted = { ...request, key, progressNotify: true, fragment: false, watchId: 0 };
      const message = withoutRecords(WatchCreateRequest.encode(wanted).finish());
      return payloadOf({ method: 'Watch/Watch', message });
    },
    decodeUpdate: (payload) => {
      const { header, events, compactRevision, cancelReason } = WatchResponse.decode(payload);
      const revision = header?.revision ?? 0;
      members.saw(header);
      return { revision, partial: false, events, oldest: compactRevision, reason: cancelReason };
    },
    revisionOf: (event) => Event.decode(event).kv?.modRevision ?? 0,
    bytesOf: (event) => event.length,
    responseFor: ({ events, ...answer }, revision) => {
      const header = members.header(revision);
      return WatchResponse.encode({ ...answer, header, events: [...events] }).finish();
    },
    get revision() {
      return members.newest;
    },
  };
}

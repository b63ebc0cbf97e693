/** Translates watches between etcd's API and the nodes of Relevo. */
import { Event, Event_EventType as EventType } from '../../../proto/generated/etcd/kv.js';
import {
  WatchCreateRequest_FilterType as Filter,
  WatchResponse,
  WatchService,
  type WatchCreateRequest,
} from '../../../proto/generated/etcd/rpc.js';
import { Operation, OperationResult, type Change } from '../../../proto/generated/relevo/v1/kv.js';
import { decode, encode } from '../../../runtime/rpc/transport/generated-codecs.js';
import {
  fieldBytes,
  numberBytes,
  writeData,
  writeNumber,
} from '../../../runtime/rpc/transport/wire.js';
import type { ClusterFacts } from './cluster-facts.js';
import type { WatchAnswer, WatchUpdate, WatchCodec } from './watch-service.js';

export interface EncodedEvent {
  readonly revision: number;
  readonly bytes: Uint8Array;
}

/** `watchCodec` encodes the responses. */
export const WATCH_SERVICE = {
  watch: { ...WatchService.watch, responseSerialize: (response: Buffer) => response },
};

const ZERO = Uint8Array.of(0);
/** Of WatchResponse. */
const WATCH_ID_TAG = 0x10;
const EVENTS_TAG = 0x5a;
const RECENT_MAX = 4;

export function watchCodec(facts: ClusterFacts): WatchCodec<EncodedEvent> {
  /** Watches of the same keys get equal messages, one after the other. Each is translated once. */
  const recent: { payload: Uint8Array; readonly news: WatchUpdate<EncodedEvent> }[] = [];
  /** Their responses differ only in the id of the watch. This is the rest, with the term in its header. */
  const shared = new WeakMap<readonly EncodedEvent[], { term: number; bytes: Buffer }>();
  const encoded = (answer: WatchAnswer<EncodedEvent>, revision: number): Buffer =>
    encodeResponse(answer, facts.header(facts.speaker?.nodeId ?? 0, revision));
  return {
    payloadFor,
    decodeUpdate: (payload) => {
      const known = recent.find(
        (each) =>
          each.payload === payload ||
          (each.payload.length === payload.length && Buffer.compare(each.payload, payload) === 0),
      );
      if (known !== undefined) {
        known.payload = payload;
        return known.news;
      }
      const news = decodeUpdate(payload);
      if (recent.unshift({ payload, news }) > RECENT_MAX) recent.pop();
      return news;
    },
    revisionOf: ({ revision }) => revision,
    bytesOf: ({ bytes }) => bytes.length,
    responseFor: (answer, revision) => {
      const { events, watchId, fragment } = answer;
      if (events.length === 0 || watchId < 0 || fragment) return encoded(answer, revision);
      const { term } = facts;
      let common = shared.get(events);
      if (common?.term !== term) {
        common = { term, bytes: encoded({ ...answer, watchId: 0 }, revision) };
        shared.set(events, common);
      }
      const response = Buffer.allocUnsafe(numberBytes(watchId) + common.bytes.length);
      response.set(common.bytes, writeNumber(response, 0, WATCH_ID_TAG, watchId));
      return response;
    },
    get revision() {
      return facts.revision;
    },
  };
}

function encodeResponse(
  answer: WatchAnswer<EncodedEvent>,
  header: WatchResponse['header'],
): Buffer {
  const { watchId, created, canceled, compactRevision, cancelReason, fragment, events } = answer;
  const start = encode(WatchResponse, {
    header,
    watchId,
    created,
    canceled,
    compactRevision,
    cancelReason,
    fragment,
    events: [],
  });
  const response = Buffer.allocUnsafe(
    events.reduce((sum, { bytes }) => sum + fieldBytes(bytes.length), start.length),
  );
  response.set(start);
  let at = start.length;
  for (const { bytes } of events) at = writeData(response, at, EVENTS_TAG, bytes);
  return response;
}

function payloadFor(request: WatchCreateRequest): Uint8Array {
  const { key, rangeEnd, startRevision, prevKv: previous, filters } = request;
  const value = {
    key: key.length === 0 ? ZERO : key,
    rangeEnd,
    previous,
    from: Math.max(0, startRevision),
    withoutPuts: filters.includes(Filter.NOPUT),
    withoutDeletes: filters.includes(Filter.NODELETE),
  };
  return Operation.encode({ kind: { $case: 'watch', value } }).finish();
}

function decodeUpdate(payload: Uint8Array): WatchUpdate<EncodedEvent> {
  const { kind } = decode(OperationResult, payload);
  if (kind?.$case !== 'watch')
    throw new Error(`a node answered a watch with ${kind?.$case ?? 'nothing'}`);
  const { revision, partial, oldest, changes } = kind.value;
  return { revision, partial, oldest, events: changes.map(eventOf), reason: '' };
}

function eventOf({ pair: kv, previous: prevKv }: Change): EncodedEvent {
  const type = kv?.version === 0 ? EventType.DELETE : EventType.PUT;
  return { revision: kv?.modRevision ?? 0, bytes: encode(Event, { type, kv, prevKv }) };
}

/**
 * The request and the response of etcd's `Watch` call, which streams the changes of a range of keys. This file only
 * converts the messages and checks the rights. The node serves the stream (services/follower/watches/) from `History`.
 */
import { EventType, FilterType } from '#proto/generated/messages.js';
import { describeForAudit } from '../text/descriptions.js';
import { startOf } from '../data/history-position.js';
import { refused } from '../refusal.js';
import { encodable } from '../data/stored-pair.js';
import type { Change, Watch, WatchResult } from '../types.js';
import type { GuardedDefinition, Response } from './definition.js';
import { parseRangeEnd } from '../data/key-range.js';

export const watch: GuardedDefinition<Watch, 'Watch'> = {
  kind: 'watch',
  parse: {
    Watch({ createRequest }) {
      if (createRequest === undefined) {
        return refused('invalid', 'a watch begins with a create_request (envelope.proto).');
      }
      const { key, rangeEnd, startRevision, filters, prevKv } = createRequest;
      return {
        kind: 'watch',
        // As in etcd, the empty key is the smallest one.
        key: key === '' ? '\0' : key,
        end: parseRangeEnd(rangeEnd),
        previous: prevKv,
        puts: !filters.includes(FilterType.NOPUT),
        deletes: !filters.includes(FilterType.NODELETE),
        isResumed: false,
        from: startRevision > 0 ? startOf(startRevision) : null,
        // If a copy added this property, V8 would create a hidden class for each watch.
        seen: undefined,
      };
    },
  },
  authorize: (keys, rights) => rights.read(keys),
  subject: describeForAudit,
};

export function watchResponse({
  revision,
  changes,
  isPartial,
  oldest,
}: WatchResult): Response<'Watch'> {
  return {
    header: { revision },
    canceled: oldest !== 0,
    compactRevision: oldest,
    fragment: isPartial,
    events: changes.map(toEvent),
  };
}

function toEvent({ pair, previous }: Change) {
  const type = pair.version === 0 ? EventType.DELETE : EventType.PUT;
  return { type, kv: encodable(pair), prevKv: previous === null ? undefined : encodable(previous) };
}

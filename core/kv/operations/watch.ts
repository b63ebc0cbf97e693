/** The changes of some keys, from a revision on. services/node/core/watches/watches.ts serves it. */
import { EventType, FilterType } from '../../../proto/generated/messages.js';
import { auditedKeys } from '../text/descriptions.js';
import { startOf } from '../data/history-position.js';
import { endFrom } from './limits.js';
import { refused } from '../refusal.js';
import { encodable } from '../data/stored-pair.js';
import type { Change, Watch, WatchResult } from '../types.js';
import type { GuardedDefinition, Response } from './definition.js';

export const watch: GuardedDefinition<Watch, 'Watch'> = {
  kind: 'watch',
  parse: {
    Watch({ createRequest }) {
      if (createRequest === undefined) {
        return refused('invalid', 'a watch begins with a create_request (session.proto).');
      }
      const { key, rangeEnd, startRevision, filters, prevKv } = createRequest;
      return {
        kind: 'watch',
        // As in etcd, the empty key is the smallest one.
        key: key === '' ? '\0' : key,
        end: endFrom(rangeEnd),
        previous: prevKv,
        puts: !filters.includes(FilterType.NOPUT),
        deletes: !filters.includes(FilterType.NODELETE),
        isResumed: false,
        from: startRevision > 0 ? startOf(startRevision) : null,
      };
    },
  },
  authorize: (keys, rights) => rights.read(keys),
  subject: auditedKeys,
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
    events: changes.map(eventOf),
  };
}

function eventOf({ pair, previous }: Change) {
  const type = pair.version === 0 ? EventType.DELETE : EventType.PUT;
  return { type, kv: encodable(pair), prevKv: previous === null ? undefined : encodable(previous) };
}

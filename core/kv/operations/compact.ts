/** Removes the history before a revision, which itself stays readable. As in etcd, a client can compact each revision once, also 0. */
import { FIRST_FORMAT } from '../format-level.js';
import * as text from '../text/json-fields.js';
import { compactedAway, inFuture } from '../refusal.js';
import type { WriteDefinition } from './definition.js';

export interface Compact {
  readonly kind: 'compact';
  readonly revision: number;
  /** The leader has decided it, and no client. */
  readonly auto?: true;
}

export interface CompactResult {
  readonly kind: 'compact';
  /** The newest revision. */
  readonly revision: number;
}

export const compact: WriteDefinition<Compact, CompactResult, 'Compact'> = {
  kind: 'compact',
  formatLevel: FIRST_FORMAT,
  parse: { Compact: ({ revision }) => ({ kind: 'compact', revision }) },

  authorize: (_, rights) => rights.root(),
  isAudited: () => true,
  subject: ({ revision }) => `revision ${revision}`,

  text: text.operation<Compact>('compact', {
    revision: text.integer('revision'),
    auto: text.mark('auto'),
  }),
  describe: ({ revision }) => `compact the history before revision ${revision}`,

  *execute({ revision, auto }, state) {
    const { keyspace } = state;
    if (revision < state.nextCompact) return compactedAway(revision, keyspace.compacted);
    if (revision > keyspace.revision) return inFuture(revision, keyspace.revision);
    if (auto !== true) state.nextCompact = revision + 1;
    if (revision > keyspace.compacted) keyspace.compact(revision);
    return { kind: 'compact', revision: keyspace.revision };
  },
  remember: ({ revision }) => ({ revision }),
  recall: (_, { revision }) => ({ kind: 'compact', revision }),
  respond: ({ revision }) => ({ header: { revision } }),
};

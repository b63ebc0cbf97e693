/**
 * The write behind etcd's `Compact` call. It discards the history before a revision, which itself stays readable.
 * `History` frees the memory later. As in etcd, clients can compact each revision only once. `definition.ts` explains
 * the parts of an operation.
 */
import * as text from '../text/json-fields.js';
import { revisionCompacted, revisionInFuture } from '../refusal.js';
import type { WriteDefinition } from './definition.js';

export interface Compact {
  readonly kind: 'compact';
  readonly revision: number;
  /**
   * True if the leader has started this compaction to limit the history. A client may still compact the same revision.
   */
  readonly auto?: true;
}

export interface CompactResult {
  readonly kind: 'compact';
  /** The newest revision. */
  readonly revision: number;
}

export const compact: WriteDefinition<Compact, CompactResult, 'Compact'> = {
  kind: 'compact',
  parse: { Compact: ({ revision }) => ({ kind: 'compact', revision }) },

  authorize: (_, rights) => rights.requireRoot(),
  isAudited: () => true,
  subject: ({ revision }) => `revision ${revision}`,

  text: text.operation<Compact>('compact', {
    revision: text.integer('revision'),
    auto: text.optionalFlag('auto'),
  }),
  describe: ({ revision }) => `compact the history before revision ${revision}`,

  *execute({ revision, auto }, state) {
    const { keyspace } = state;
    if (revision < state.nextCompact) return revisionCompacted(revision, keyspace.compacted);
    if (revision > keyspace.revision) return revisionInFuture(revision, keyspace.revision);
    if (auto !== true) state.nextCompact = revision + 1;
    if (revision > keyspace.compacted) keyspace.compact(revision);
    return { kind: 'compact', revision: keyspace.revision };
  },
  remember: ({ revision }) => ({ revision }),
  recall: (_, { revision }) => ({ kind: 'compact', revision }),
  respond: ({ revision }) => ({ header: { revision } }),
};

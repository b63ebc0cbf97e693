/**
 * The queries about the times and users of revisions (`../data/timeline.ts`). Every user may ask for times, because
 * each response shows the progress of the revision anyway. Only a user who may read a key learns who has changed that
 * key.
 */
import { DESCRIBED_REVISIONS_MAX } from '../../api/sizes.js';
import type { Keyspace } from '../data/keyspace.js';
import { refused } from '../refusal.js';
import { formatTime } from '../text/time.js';
import type { ByteString } from '../types.js';
import type { QueryDefinition } from './definition.js';

interface RevisionKey {
  readonly revision: number;
  /** The key whose writer the caller wants to know. It is empty if the caller asks only for the time. */
  readonly key: ByteString;
}

export const describeRevisions: QueryDefinition<
  { readonly kind: 'describe-revisions'; readonly revisions: readonly RevisionKey[] },
  'DescribeRevisions'
> = {
  kind: 'describe-revisions',
  parse: {
    DescribeRevisions: ({ revisions }) =>
      revisions.length <= DESCRIBED_REVISIONS_MAX
        ? { kind: 'describe-revisions', revisions }
        : refused('invalid', `ask for at most ${DESCRIBED_REVISIONS_MAX} revisions at a time.`),
  },
  authorize({ revisions }, rights) {
    for (const { key } of revisions) {
      const refusal = key === '' ? null : rights.read({ key, end: null });
      if (refusal !== null) return refusal;
    }
    return null;
  },
  answer: ({ revisions }, { header, state: { keyspace } }) => ({
    header,
    compactRevision: keyspace.compacted,
    stamps: revisions.map((each) => describe(each, keyspace)),
  }),
};

function describe({ revision, key }: RevisionKey, keyspace: Keyspace) {
  keyspace.counter.total += 2;
  if (revision < keyspace.compacted || revision > keyspace.revision) return { revision };
  const { timeline } = keyspace;
  const item = keyspace.find(key);
  const version = item?.findVersion(revision) ?? -1;
  const hasChangedKey = version >= 0 && item?.versionAt(version).modRevision === revision;
  const user = hasChangedKey ? timeline.userOf(revision) : undefined;
  return { revision, timeMs: timeline.timeOf(revision), user };
}

export const findRevision: QueryDefinition<
  { readonly kind: 'find-revision'; readonly timeMs: number },
  'FindRevision'
> = {
  kind: 'find-revision',
  parse: { FindRevision: ({ timeMs }) => ({ kind: 'find-revision', timeMs }) },
  authorize: () => null,
  answer({ timeMs }, { header, state: { keyspace } }) {
    const { timeline, compacted } = keyspace;
    const revision = Math.min(keyspace.revision, timeline.firstRevisionAfter(timeMs) - 1);
    // Revision 1 is the empty store. Any other revision without a time may be younger than `timeMs`.
    if (revision >= compacted && (revision === 1 || timeline.timeOf(revision) > 0))
      return { header, revision };
    const oldestMs = timeline.timeOf(timeline.firstRevisionAfter(0));
    const times = oldestMs === 0 ? 'has no times yet' : `goes back only to ${formatTime(oldestMs)}`;
    return refused(
      'revision-compacted',
      `the history ${times}; give a revision from ${Math.max(1, compacted)} on, or use a backup.`,
    );
  },
};

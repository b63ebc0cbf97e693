/** What etcd refuses in a RangeStream. */
import { decodeViews } from '../../../core/protobuf/index.js';
import { RangeRequest, SortOrder, SortTarget } from '../../../proto/generated/messages.js';
import { apiError } from './errors.js';

/** Throws a RelevoError or a MalformedMessage. */
export function checkRangeStream(request: Uint8Array): void {
  const range = decodeViews(RangeRequest, request);
  const { key, sortOrder, sortTarget } = range;
  if (key.length === 0) throw apiError('empty-key');
  const isKnown = (values: object, value: number): boolean => Object.values(values).includes(value);
  if (!isKnown(SortOrder, sortOrder) || !isKnown(SortTarget, sortTarget))
    throw apiError('invalid-sort-option');
  const isByKey = sortOrder === SortOrder.ASCEND && sortTarget === SortTarget.KEY;
  if (sortOrder !== SortOrder.NONE && !isByKey) {
    throw apiError('unimplemented', 'RangeStream does not support custom sort orders');
  }
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = range;
  if (
    [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
      (bound) => bound !== 0,
    )
  ) {
    throw apiError('unimplemented', 'RangeStream does not support revision filters');
  }
}

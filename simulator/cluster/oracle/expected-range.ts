/** What a range must return, computed in the plainest way. Source: etcd's RangeRequest. */
import type { Pair } from '#core/kv/index.js';
import { SortOrder, type RangeRequest } from '#proto/generated/messages.js';

/** In the order of etcd's enum SortTarget. */
const SORT_FIELDS = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const;

/** `all` are the pairs at the request's revision, by key. The request must have an end and a sort order. */
export function expectedRange(request: RangeRequest, all: readonly Pair[]): string {
  const inRange = all.filter(({ key }) => key >= request.key && key < request.rangeEnd);
  if (request.countOnly) return describeRange([], inRange.length, false);

  const isWithin = (value: number, min: number, max: number): boolean =>
    value >= min && (max === 0 || value <= max);
  const matching = inRange.filter(
    ({ modRevision, createRevision }) =>
      isWithin(modRevision, request.minModRevision, request.maxModRevision) &&
      isWithin(createRevision, request.minCreateRevision, request.maxCreateRevision),
  );

  const field = SORT_FIELDS[request.sortTarget] ?? 'key';
  const direction = request.sortOrder === SortOrder.DESCEND ? -1 : 1;
  matching.sort((a, b) => direction * (Number(a[field] > b[field]) - Number(a[field] < b[field])));

  const sent = request.limit === 0 ? matching : matching.slice(0, request.limit);
  const pairs = sent.map(({ key, modRevision, value }) => ({
    key,
    modRevision,
    value: request.keysOnly ? '' : value,
  }));
  return describeRange(pairs, inRange.length, sent.length < matching.length);
}

/** The values of the simulated clients differ in their first characters. */
export function describeRange(
  pairs: readonly Pick<Pair, 'key' | 'modRevision' | 'value'>[],
  count: number,
  more: boolean,
): string {
  const texts = pairs.map((pair) => `${pair.key}@${pair.modRevision}=${pair.value.slice(0, 8)}`);
  return `${pairs.length} of ${count} pairs${more ? ' and more' : ''}: ${texts.join(' ')}`;
}

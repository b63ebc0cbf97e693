/** Joins the parts in which the nodes send a large revision, and splits large responses for clients that allow it. */

/** The size of the events in one fragment, unless it has only one. Most gRPC clients take messages of up to 4 MiB. */
const FRAGMENT_BYTES_MAX = 1024 * 1024;

interface Part<Event> {
  readonly revision: number;
  /** More events of `revision` may follow. */
  readonly partial: boolean;
  readonly events: readonly Event[];
}

/**
 * Returns the events of all revisions that are complete with this part. `kept` has the events of the incomplete revision, and is
 * updated.
 */
export function completeEvents<Event>(
  kept: Event[],
  { revision, partial, events }: Part<Event>,
  codec: { revisionOf(event: Event): number },
): readonly Event[] {
  // The same array, because watches with equal events share the encoded response.
  if (!partial && kept.length === 0) return events;
  const isComplete = (event: Event): boolean => !partial || codec.revisionOf(event) < revision;
  const [first] = kept;
  const complete = first !== undefined && isComplete(first) ? kept.splice(0) : [];
  for (const event of events) (isComplete(event) ? complete : kept).push(event);
  return complete;
}

/**
 * Splits the events of one response into at least one fragment. They must be sent one after the other, as etcd does: its Go
 * client drops the responses of other watches that come between them.
 */
export function fragmentsOf<Event>(
  events: readonly Event[],
  codec: { bytesOf(event: Event): number },
): (readonly Event[])[] {
  let fragment: Event[] = [];
  const fragments = [fragment];
  let bytes = 0;
  for (const event of events) {
    const size = codec.bytesOf(event);
    if (fragment.length > 0 && bytes + size > FRAGMENT_BYTES_MAX) {
      fragments.push((fragment = []));
      bytes = 0;
    }
    fragment.push(event);
    bytes += size;
  }
  return fragments.length === 1 ? [events] : fragments;
}

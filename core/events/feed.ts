/** The lists of recent events that a node, a proxy and the dashboard keep. */
import { isTraffic } from './phrase.js';

/**
 * Appends a line. A full feed drops its oldest line about traffic, so that requests push no election out. Readers count
 * the new lines from the end, so no line is dropped from the newer half of the feed.
 */
export function addToFeed<Line extends { readonly kind: string }>(
  feed: Line[],
  line: Line,
  lengthMax: number,
): void {
  feed.push(line);
  if (feed.length <= lengthMax) return;
  const oldest = feed.findIndex(isTraffic);
  feed.splice(oldest >= 0 && oldest < lengthMax / 2 ? oldest : 0, 1);
}

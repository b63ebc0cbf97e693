/** Describes the cut links in as few texts as possible. Nodes appear as # and their id. */

export interface CutLink {
  readonly from: number;
  readonly to: number;
}

/** A text that describes several links, and those links. */
interface Saying {
  readonly text: string;
  readonly covers: readonly CutLink[];
}

/** `nodes`: all nodes. Each text describes at least one link, and each link is in exactly one text. */
export function describeCuts(
  nodes: readonly number[],
  cuts: readonly CutLink[],
): readonly string[] {
  const texts: string[] = [];
  let left = cuts;
  while (left.length > 0) {
    const best = nodes
      .flatMap((node) => sayings(node, nodes, left))
      .reduce((one, other) => (other.covers.length > one.covers.length ? other : one), NOTHING);
    // Skip links to nodes that no longer exist.
    if (best === NOTHING) break;
    texts.push(best.text);
    left = left.filter((link) => !best.covers.includes(link));
  }
  return texts;
}

const NOTHING: Saying = { text: '', covers: [] };

function sayings(node: number, nodes: readonly number[], cuts: readonly CutLink[]): Saying[] {
  const outward = cuts.filter(({ from }) => from === node);
  const inward = cuts.filter(({ to }) => to === node);
  const peers = nodes.filter((peer) => peer !== node);
  const apart = peers.filter(
    (peer) => outward.some(({ to }) => to === peer) && inward.some(({ from }) => from === peer),
  );
  const both = [
    ...outward.filter(({ to }) => apart.includes(to)),
    ...inward.filter(({ from }) => apart.includes(from)),
  ];
  const who = `#${String(node)}`;
  const listed = (some: readonly number[]): string =>
    some.map((peer) => `#${String(peer)}`).join(', ');
  const isAll = (some: readonly unknown[]): boolean =>
    some.length === peers.length && some.length > 1;
  return [
    {
      text: isAll(apart)
        ? `${who} is isolated from all others`
        : `${who} is isolated from ${listed(apart)}`,
      covers: both,
    },
    {
      text: isAll(outward)
        ? `${who} cannot send to any node`
        : `${who} cannot send to ${listed(outward.map(({ to }) => to))}`,
      covers: outward,
    },
    {
      text: isAll(inward)
        ? `${who} cannot receive from any node`
        : `${who} cannot receive from ${listed(inward.map(({ from }) => from))}`,
      covers: inward,
    },
  ];
}

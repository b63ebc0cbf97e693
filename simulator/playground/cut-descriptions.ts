/** Summarises the cut links of a cluster in a few phrases, for the dashboard's banner of active faults. */
import { phrase, type Phrase } from '#core/events/phrase.js';

export interface CutLink {
  readonly from: number;
  readonly to: number;
}

/** One phrase, and the links that it describes. */
interface Description {
  readonly phrase: Phrase;
  readonly links: readonly CutLink[];
}

/** Describes each link in exactly one phrase. It always takes the phrase that covers most of the remaining links. */
export function describeCuts(
  nodes: readonly number[],
  cuts: readonly CutLink[],
): readonly Phrase[] {
  const [best] = nodes
    .flatMap((node) => describeNode(node, nodes, cuts))
    .sort((a, b) => b.links.length - a.links.length);
  if (best === undefined || best.links.length === 0) return [];
  const remaining = cuts.filter((link) => !best.links.includes(link));
  return [best.phrase, ...describeCuts(nodes, remaining)];
}

/** Returns three ways to describe the cut links of a node: both directions, outgoing, and incoming. */
function describeNode(
  node: number,
  nodes: readonly number[],
  cuts: readonly CutLink[],
): Description[] {
  const otherEnd = ({ from, to }: CutLink): number => (from === node ? to : from);
  const isCutBack = (link: CutLink): boolean =>
    cuts.some(({ from, to }) => from === link.to && to === link.from);
  const outgoing = cuts.filter(({ from }) => from === node);
  const incoming = cuts.filter(({ to }) => to === node);
  const choices = [
    ['isolated-from', [...outgoing, ...incoming].filter(isCutBack)],
    ['cannot-send-to', outgoing],
    ['cannot-receive-from', incoming],
  ] as const;
  return choices.map(([code, links]) => {
    const peers = [...new Set(links.map(otherEnd))];
    const isAll = peers.length === nodes.length - 1 && peers.length > 1;
    const values = { node, peers: peers.map((peer) => `#${peer}`).join(', ') };
    return { phrase: isAll ? phrase(`${code}-all`, { node }) : phrase(code, values), links };
  });
}

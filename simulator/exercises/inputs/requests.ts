/**
 * The inputs for the rules of requests, smallest first: where reads go, what waits in the proxy,
 * and which write is a repeat.
 */
import { BOUNDARIES, mustReturn, range, type Trial } from './trial.js';

interface ClusterNode {
  readonly id: number;
  readonly isLeader: boolean;
  readonly isHealthy: boolean;
}

/** They have gaps, and another order as texts. */
const NODE_IDS = [2, 9, 10, 31, 100, 6787, 6788];

/** Tries each leader or none. Up to five nodes have every combination of health; more nodes are all healthy. */
export function roundRobin(): Trial[] {
  return range(1, NODE_IDS.length).flatMap((size) => {
    const ids = NODE_IDS.slice(0, size);
    const unhealthySets = size <= 5 ? subsets(ids) : [[]];
    const clusters = unhealthySets.flatMap((unhealthy) =>
      [...ids, null].map((leader) =>
        ids.map((id) => ({ id, isLeader: id === leader, isHealthy: !unhealthy.includes(id) })),
      ),
    );
    // The last two are nodes that have left the list.
    const previousIds = [0, ...ids, 5, 7000];
    return clusters.flatMap((nodes) => previousIds.map((id) => readInTurn(nodes, id)));
  });
}

/** Reads for three rounds. The order of the first is free, because a rule with state may finish an earlier round. */
function readInTurn(nodes: readonly ClusterNode[], previousId: number): Trial {
  const allowed = [...nodes.map(({ id }) => id), null];
  const followers = nodes.filter((node) => node.isHealthy && !node.isLeader).map(({ id }) => id);
  const { length } = followers;
  return (ask) => {
    const picked: (number | null)[] = [];
    do {
      const args = [nodes, picked.at(-1) ?? previousId];
      const answer = ask(allowed, ...args);
      picked.push(answer);
      const round = picked.slice(length).slice(-length);
      const explanation =
        explainWrongNode(nodes, answer) ??
        (new Set(round).size < round.length
          ? `The healthy followers ${followers.join(', ')} must take turns. But up to this call, the reads went to ${picked.join(', ')}.`
          : null);
      if (explanation !== null) return { args, answer, explanation };
    } while (picked.length < 3 * length);
    return null;
  };
}

function explainWrongNode(nodes: readonly ClusterNode[], answer: number | null): string | null {
  const healthy = nodes.filter((node) => node.isHealthy);
  const best = healthy.find((node) => !node.isLeader) ?? healthy[0];
  const picked = nodes.find(({ id }) => id === answer);
  if (picked === undefined)
    return best ? `Your rule lets the read wait, although node ${best.id} is healthy.` : null;
  if (!picked.isHealthy)
    return `Your rule sends the read to node ${picked.id}, which is not healthy.`;
  return picked.isLeader && best?.isLeader === false
    ? `Your rule sends the read to the leader, although follower ${best.id} is healthy.`
    : null;
}

export function electionQueue(): Trial[] {
  const requests = [
    { name: 'A read', isWrite: false, hasSerialNumber: false },
    { name: 'A write with a serial number', isWrite: true, hasSerialNumber: true },
    { name: 'A write without a serial number', isWrite: true, hasSerialNumber: false },
  ];
  return requests.flatMap(({ name, isWrite, hasSerialNumber }) =>
    [false, true].map((wasSent) => {
      const isSafe = !isWrite || !wasSent || hasSerialNumber;
      const past = wasSent
        ? 'went to a node that failed before it answered'
        : 'has not been sent yet';
      const harm = isSafe
        ? 'Your rule gives the client an error, although the request could safely wait.'
        : 'Your rule sends it again, so it may be applied twice.';
      return mustReturn(
        isSafe,
        [{ isWrite, wasSent, hasSerialNumber }],
        `${name} ${past}. ${harm}`,
      );
    }),
  );
}

/** Writes can be lost, and can overtake each other. So the list may have gaps, and any order. */
export function repeatedWrite(): Trial[] {
  const groups = [range(1, 4), [1, 2, 12], ...BOUNDARIES.map((edge) => range(edge - 1, edge + 1))];
  const short = groups.flatMap((serials) =>
    subsets(serials)
      .flatMap(permutations)
      .flatMap((applied) => serials.map((serial) => applyOnce(serial, applied))),
  );
  const long = [...range(5, 20), 50, 200, 1_100].flatMap((length) => [
    ...[1, length, length + 1].map((serial) => applyOnce(serial, range(1, length))),
    applyOnce(1, range(2, length)),
  ]);
  return [...short, ...long];
}

function applyOnce(serial: number, applied: readonly number[]): Trial {
  const isRepeat = applied.includes(serial);
  const explanation = isRepeat
    ? `Write ${serial} was applied before. Your rule applies it a second time.`
    : `Write ${serial} was never applied. Your rule takes it for a repeat, so it is lost.`;
  return mustReturn(isRepeat, [serial, applied], explanation);
}

/** Returns the shortest first. */
function subsets(items: readonly number[]): number[][] {
  return items
    .reduce<number[][]>((sets, item) => [...sets, ...sets.map((set) => [...set, item])], [[]])
    .sort((a, b) => a.length - b.length);
}

function permutations(items: readonly number[]): number[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((first) =>
    permutations(items.filter((item) => item !== first)).map((rest) => [first, ...rest]),
  );
}

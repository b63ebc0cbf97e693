/** Crosses the targets with the tactics, and puts the resulting cells in order. */
import type { Random } from '#simulator/cluster/random.js';
import { attackCalls } from './attacks/calls.js';
import { attackHttp } from './attacks/http.js';
import type { Attack } from './attacks/round.js';
import { attackEnvelopes } from './attacks/envelopes.js';
import { flood, FLOODS, inflate, type Play } from './attacks/tactics.js';
import { attackWire, WIRE_CASES } from './attacks/wire.js';
import type { Port } from './deployment.js';
import type { Schema } from './inputs/schema.js';
import { inflationsOf } from './inputs/shapes.js';
import { listTargets, type Target } from './targets.js';

/** One tactic against one target. */
export interface Cell {
  /** `tactic/port/transport/target`, such as `flood/node/envelope/frame.ping`. */
  readonly name: string;
  readonly port: Port['kind'];
  readonly play: Play;
  /** Each run plays it, however short the run is, and on all ports of its kind at once. */
  readonly isBasic?: boolean;
}

const MUTATIONS: readonly (readonly [Port['kind'], transport: string, Attack])[] = [
  ['proxy', 'envelope', attackEnvelopes],
  ['node', 'envelope', attackEnvelopes],
  ['proxy', 'grpc', attackCalls],
  ['node', 'grpc', attackCalls],
  ['proxy', 'gateway', attackHttp],
  ['proxy-http', 'http', attackHttp],
  ['node-http', 'http', attackHttp],
  ['node', 'http', attackHttp],
  ['peer', 'grpc', attackCalls],
  ['peer', 'http', attackHttp],
];

/** Each caller runs all these attacks side by side. */
export function together(attacks: readonly Attack[]): Play {
  return async (round, attackers, arsenal) => {
    await Promise.all(
      attackers.flatMap((attacker) => attacks.map((attack) => attack(round, attacker, arsenal))),
    );
  };
}

/**
 * Returns groups of cells, which take turns. No run has time for all cells, so each group begins with those that
 * can cause the most work for each byte: the messages with the most lists, the envelope stream, which has batches,
 * and the proxy, which passes the work on.
 */
export function planCells(schema: Schema, random: Random): Cell[][] {
  const targets = random.shuffle(listTargets(schema));
  const listsOf = ({ method }: Target) =>
    method === null ? [] : inflationsOf(method.request).filter(({ kind }) => kind !== 'string');
  const weightOf = (target: Target): number =>
    listsOf(target).length *
    (target.transport === 'envelope' ? 4 : 1) *
    (target.port === 'proxy' ? 2 : 1);
  const heaviest = [...targets].sort((a, b) => weightOf(b) - weightOf(a));
  const namedListsOf = (target: Target) =>
    listsOf(target).map((list) => ({
      target,
      list,
      name: `${placeOf(target)}/${target.name}:${list.name}`,
    }));
  const lists = interleave(
    groupBy(heaviest, ({ method }) => method).map((same) => interleave(same.map(namedListsOf))),
  );
  const frames = targets.filter(({ method }) => method === null);
  const methods = targets.filter(({ method }) => method !== null);
  const mutations = MUTATIONS.map(([port, transport, attack]) => ({
    name: `mutate/${port}/${transport}/all`,
    port,
    play: together([attack]),
    isBasic: true,
  }));
  return [
    lists.map(({ target, list, name }) => ({
      name: `inflate/${name}`,
      port: target.port,
      play: inflate(target, list),
    })),
    ...groupBy(frames, placeOf).map((same) => floodsOf(same.map((target) => [target]))),
    lists.map(({ target, list, name }) => ({
      name: `flood/${name}`,
      port: target.port,
      play: flood([target], { manner: 'plain', content: list }),
    })),
    random.shuffle(floodsOf(groupBy(methods, placeOf))),
    mutations,
    wireCells(),
    random.shuffle(floodsOf(methods.map((target) => [target]))),
  ];
}

const placeOf = ({ port, transport }: Target): string => `${port}/${transport}`;

/** The targets of one set have the same port and transport, and share a cell. */
function floodsOf(sets: readonly (readonly Target[])[]): Cell[] {
  return Object.entries(FLOODS).flatMap(([tacticName, tactic]) =>
    sets.flatMap((set) => {
      const [first] = set;
      if (first === undefined || tactic.transports?.includes(first.transport) === false) return [];
      const name = `${tacticName}/${placeOf(first)}/${set.length > 1 ? 'all' : first.name}`;
      return { name, port: first.port, play: flood(set, tactic) };
    }),
  );
}

function wireCells(): Cell[] {
  return interleave(
    Object.entries(WIRE_CASES).map(([name, wireCase]) =>
      wireCase.ports.map((port): Cell => ({
        name: `wire/${port}/${wireCase.layer}/${name}`,
        port,
        play: (round, attackers, ...rest) =>
          together([attackWire(name, wireCase)])(round, attackers.slice(0, 1), ...rest),
        isBasic: wireCase.isBasic === true,
      })),
    ),
  );
}

function groupBy<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[][] {
  return [...new Set(items.map(keyOf))].map((key) => items.filter((item) => keyOf(item) === key));
}

/** The first item of each list, then the second of each, and so on. */
export function interleave<Item>(lists: readonly (readonly Item[])[]): Item[] {
  const length = Math.max(0, ...lists.map((list) => list.length));
  return Array.from({ length }, (_, at) => lists.flatMap((list) => list.slice(at, at + 1))).flat();
}

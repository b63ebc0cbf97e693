/**
 * Where things are in the ring, the picture of the cluster. Its nodes, links and messages share these positions. All
 * lengths are in the units of the SVG's view box.
 */
import type { MemberStatus } from '../../../../../proto/generated/relevo/v1/status.js';

export const WIDTH = 500;
export const HEIGHT = 440;
export const CENTRE = { x: WIDTH / 2, y: HEIGHT / 2 + 4 };
const RADIUS = 128;
/** The ring is an ellipse, this many times as wide as high. */
const ASPECT_RATIO = 1.32;
/** The distance of each direction of a link from the straight line. */
export const LANE_OFFSET = 5;
export const NODE_RADIUS = 32;
export const TIMER_RADIUS = 40;

/** Where the clients are. No ring has a node in this corner. */
export const CLIENTS_POSITION: Point = { x: 58, y: 34 };

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The centre of each node, by id. */
export type Positions = ReadonlyMap<number, Point>;

/** The free space below the ring. With an odd number of nodes, none is at its lowest point. */
export function spaceBelow(nodes: number): number {
  return nodes % 2 === 0 ? 0 : Math.min(RADIUS, RADIUS * (1 - Math.cos(Math.PI / nodes)));
}

/** Places the nodes clockwise at equal angles, with the first at the top. */
export function placeNodes(members: readonly MemberStatus[]): Positions {
  return new Map(
    members.map(({ node }, index) => {
      const angle = -Math.PI / 2 + (2 * Math.PI * index) / members.length;
      const x = CENTRE.x + RADIUS * ASPECT_RATIO * Math.cos(angle);
      return [node, { x, y: CENTRE.y + RADIUS * Math.sin(angle) }];
    }),
  );
}

/** Returns a vector of length `distance` that points to the right of the line from `from` to `to`. */
export function perpendicular(from: Point, to: Point, distance: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  return { x: (-(to.y - from.y) / length) * distance, y: ((to.x - from.x) / length) * distance };
}

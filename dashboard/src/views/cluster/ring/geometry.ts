/**
 * Where things are in the picture of the cluster. The nodes stand in a ring that is open towards the proxy,
 * so that each route reaches its node from the inside, and crosses no other route and no label.
 * All lengths are in the units of the SVG's view box. On a laptop, a unit is one pixel.
 */
import type { MemberStatus } from '#proto/generated/relevo/v1/status.js';

/** The distance of each direction of a link from the straight line. */
export const LANE_OFFSET = 4;
export const NODE_RADIUS = 24;
export const TIMER_RADIUS = 30;
/** The width of the proxy's card, and the heights of its parts. It has one row for each node. */
export const CARD = { width: 236, head: 50, row: 33, queue: 80 } as const;

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The centre of a node. Its route is a quadratic Bézier curve from `port`, with the control point `bend`. */
export interface Position extends Point {
  readonly port: Point;
  readonly bend: Point;
  readonly isLabelAbove: boolean;
}

/** The position of each node, by id. */
export type Positions = ReadonlyMap<number, Position>;

export interface Layout {
  readonly kind: 'wide' | 'tall' | 'slide';
  readonly viewBox: string;
  readonly positions: Positions;
  /** The centre of the clients, if there is room for them, and the middle of the upper edge of the proxy's card. */
  readonly clients?: Point;
  readonly proxy: Point;
}

export const cardHeight = (nodes: number): number => CARD.head + nodes * CARD.row + CARD.queue;

/** The angle from the middle of the ring's arc to each of its ends. */
const halfArc = (nodes: number): number => ((nodes > 3 ? 130 : 112) * Math.PI) / 180;

/** Calls `locate` with each node's angle on the arc, and its number. Both count from the middle. */
function placeNodes(
  members: readonly MemberStatus[],
  locate: (angle: number, rank: number) => Position,
): Positions {
  const middle = (members.length - 1) / 2;
  return new Map(
    members.map(({ node }, index) => [
      node,
      locate((halfArc(members.length) * (index - middle)) / (middle || 1), index - middle),
    ]),
  );
}

/** The proxy is on the left, and each route starts at the row of its node. The origin is the centre of the ring. */
export function wideLayout(members: readonly MemberStatus[], hasProxy: boolean): Layout {
  const rowsHeight = members.length * CARD.row;
  const height = Math.max(340, rowsHeight + 219);
  const proxy = { x: -298, y: -rowsHeight / 2 - CARD.head };
  const radius = {
    x: members.length === 1 ? 40 : 149,
    y: height / 2 - 62,
  };
  return {
    kind: 'wide',
    viewBox: `${hasProxy ? -428 : -304} ${-height / 2} 660 ${height}`,
    clients: { x: proxy.x, y: Math.max(26 - height / 2, proxy.y - 56) },
    proxy,
    positions: placeNodes(members, (angle, rank) => {
      const [x, y] = [radius.x * Math.cos(angle), radius.y * Math.sin(angle)];
      const port = { x: proxy.x + CARD.width / 2, y: rank * CARD.row };
      return { x, y, port, bend: { x: Math.min(0, x - 20), y: port.y }, isLabelAbove: rank < 0 };
    }),
  };
}

/** For a phone: the proxy is above the ring. The origin is the middle of the lower edge of its card. */
export function tallLayout(members: readonly MemberStatus[], hasProxy: boolean): Layout {
  const proxy = { x: 0, y: -cardHeight(members.length) };
  const top = hasProxy ? proxy.y - 12 : 0;
  const radius = (members.length - 1) * (members.length > 3 ? 48 : 36);
  const sideMax = members.length > 5 ? 116 : 96;
  const positions = placeNodes(members, (angle, rank) => {
    const x = Math.max(-sideMax, Math.min(sideMax, 126 * Math.sin(angle)));
    const y = 72 + radius * (Math.cos(angle) - Math.cos(halfArc(members.length)));
    const port = { x: rank * 6, y: 0 };
    return { x, y, port, bend: { x: port.x, y: y - 10 }, isLabelAbove: Math.cos(angle) < 0 };
  });
  const bottom = Math.max(0, ...[...positions.values()].map(({ y }) => y)) + 62;
  return {
    kind: 'tall',
    viewBox: `-178 ${top} 356 ${bottom - top}`,
    proxy,
    positions,
  };
}

/**
 * For a lesson: a closed ring, which is as flat as its room demands. `aspect` is the room's height divided by
 * its width. A proxy is a small box on the left, and the ring then turns its gap towards it.
 */
export function lessonLayout(
  members: readonly MemberStatus[],
  hasProxy: boolean,
  aspect: number,
): Layout {
  const count = members.length;
  const [width, labelHeight] = [count > 5 ? 480 : 380, 70];
  const firstAngle = hasProxy ? Math.PI / count - Math.PI / 2 : -Math.PI / count;
  const angleOf = (index: number): number => firstAngle + (2 * Math.PI * index) / count;
  const levels = members.map((_, index) => -Math.cos(angleOf(index)));
  const [top, bottom] = [Math.min(...levels), Math.max(...levels)];
  const spreadMin = hasProxy ? 30 * count : 32 * count - 48;
  const spread = Math.max(spreadMin, Math.min(54 * count, width * aspect - 2 * labelHeight));
  const radius = { x: width / 2 - (hasProxy ? 100 : 66), y: spread / Math.max(1, bottom - top) };
  const proxy = { x: 60 - width / 2, y: 0 };
  const place = (angle: number): Position => {
    const x = radius.x * Math.sin(angle) + (hasProxy ? 36 : 0);
    const y = radius.y * (-Math.cos(angle) - (top + bottom) / 2);
    return { x, y, port: proxy, bend: { x: x - 50, y: 0 }, isLabelAbove: y < -1 };
  };
  return {
    kind: 'slide',
    viewBox: `${-width / 2} ${-spread / 2 - labelHeight} ${width} ${spread + 2 * labelHeight}`,
    proxy,
    positions: new Map(members.map(({ node }, index) => [node, place(angleOf(index))])),
  };
}

/** Returns the point at this fraction of the line from `from` to `to`. */
export function between(from: Point, to: Point, fraction: number): Point {
  return { x: from.x + (to.x - from.x) * fraction, y: from.y + (to.y - from.y) * fraction };
}

/** Returns a vector of length `distance` that points to the right of the line from `from` to `to`. */
export function perpendicular(from: Point, to: Point, distance: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  return { x: (-(to.y - from.y) / length) * distance, y: ((to.x - from.x) / length) * distance };
}

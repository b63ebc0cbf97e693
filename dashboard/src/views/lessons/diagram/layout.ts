/** Where the boxes and arrows of a diagram are, in the units of its SVG. It has room for three nodes. */
import { between, perpendicular, type Point } from '../../cluster/ring/geometry.js';

/** A picture uses its wide layout from this ratio of width to height on. */
export const WIDE_ASPECT_MIN = 1.3;
export const BOX_WIDTH = 144;
export const ROW_HEIGHT = 23;
export const PADDING = 5;
/** The space between a box and the end of an arrow. */
const GAP = 6;

export interface Layout {
  readonly viewBox: string;
  readonly centres: Readonly<Record<string, readonly [x: number, y: number]>>;
}

/** In each layout, a straight line leads from the client or the proxy to every node. */
const LAYOUTS = {
  wide: {
    alone: { viewBox: '0 0 640 280', centres: { client: [130, 140], ada: [510, 140] } },
    nodes: { viewBox: '0 0 640 400', centres: { ada: [520, 200], bob: [120, 70], cy: [120, 330] } },
    direct: {
      viewBox: '0 0 900 400',
      centres: { client: [85, 200], ada: [815, 200], bob: [440, 70], cy: [440, 330] },
    },
    proxy: {
      viewBox: '0 0 960 400',
      centres: {
        client: [80, 200],
        proxy: [365, 200],
        ada: [880, 200],
        bob: [635, 55],
        cy: [635, 345],
      },
    },
  },
  tall: {
    alone: { viewBox: '0 0 300 360', centres: { client: [150, 60], ada: [150, 300] } },
    nodes: { viewBox: '0 0 400 440', centres: { ada: [200, 360], bob: [78, 80], cy: [322, 80] } },
    direct: {
      viewBox: '0 0 420 540',
      centres: { client: [210, 46], ada: [210, 470], bob: [78, 240], cy: [342, 240] },
    },
    proxy: {
      viewBox: '0 0 420 590',
      centres: {
        client: [210, 44],
        proxy: [210, 212],
        ada: [210, 544],
        bob: [78, 378],
        cy: [342, 378],
      },
    },
  },
} as const;

/** `names` are those of the boxes. */
export function chooseLayout(names: readonly string[], isWide: boolean): Layout {
  const layouts = LAYOUTS[isWide ? 'wide' : 'tall'];
  if (names.includes('proxy')) return layouts.proxy;
  if (!names.includes('bob')) return layouts.alone;
  return names.includes('client') ? layouts.direct : layouts.nodes;
}

/** The centre and the height of a box. */
export interface Place extends Point {
  readonly height: number;
}

/**
 * Returns the ends of a line between the edges of two boxes. It runs `offset` beside the line between their centres.
 */
export function connect(from: Place, to: Place, offset: number): readonly [Point, Point] {
  const shift = perpendicular(from, to, offset);
  const shifted = ({ x, y }: Point): Point => ({ x: x + shift.x, y: y + shift.y });
  const leave = (box: Place, other: Place): Point => {
    const fractionTo = (half: number, axis: 'x' | 'y'): number => {
      const distance = other[axis] - box[axis];
      return (half + GAP - Math.sign(distance) * shift[axis]) / Math.abs(distance);
    };
    const fraction = Math.min(fractionTo(BOX_WIDTH / 2, 'x'), fractionTo(box.height / 2, 'y'));
    return shifted(between(box, other, fraction));
  };
  return [leave(from, to), leave(to, from)];
}

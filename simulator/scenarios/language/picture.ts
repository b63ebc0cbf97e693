/**
 * Parses the lines `draw`, `arrows` and `mark`, with which a lesson says what the dashboard shows.
 * They never change a run.
 */
import { MESSAGE_KINDS } from '../../playground/index.js';
import type { Line } from './line.js';
import { ScenarioError } from './scenario-error.js';
import { PARTS, ROWS, type Picture, type Step } from './syntax.js';

const DIAGRAM_NODES_MAX = 3;

export const EMPTY_PICTURE: Picture = { parts: [], arrows: [], marks: [] };

/** Returns the picture with the line's additions, or null if the line is not about the picture. */
export function extendPicture(
  picture: Picture,
  line: Line,
  nodes: readonly string[],
): Picture | null {
  if (line.accept('draw')) {
    const parts = parseList(line, () => line.oneOf(PARTS, 'a part of the picture'));
    return { ...picture, parts: [...picture.parts, ...parts] };
  }
  if (line.accept('arrows')) {
    const arrows = parseList(line, () => ({
      kind: line.oneOf(MESSAGE_KINDS, 'a message'),
      to: line.accept('to') ? line.oneOf(nodes, 'a node') : null,
    }));
    return { ...picture, arrows: [...picture.arrows, ...arrows] };
  }
  if (!line.accept('mark')) return null;
  const marks = parseList(line, () => ({
    box: line.oneOf([...nodes, 'leader', 'client', 'proxy'], 'a box'),
    row: line.isAtEnd || line.next === ',' ? null : line.oneOf(ROWS, 'a row of the box'),
  }));
  return { ...picture, marks: [...picture.marks, ...marks] };
}

/** Throws a `ScenarioError` if the dashboard cannot show these steps. */
export function checkPictures(file: string, steps: readonly Step[], nodeCount: number): void {
  const diagram = steps.find(({ picture }) => picture.parts.includes('diagram'));
  if (diagram !== undefined && nodeCount > DIAGRAM_NODES_MAX) {
    const expected = `at most ${DIAGRAM_NODES_MAX} nodes in a diagram`;
    throw new ScenarioError(file, diagram.line, 1, expected, String(nodeCount));
  }
  if (steps.every(({ picture }) => picture.parts.includes('nothing')))
    throw new ScenarioError(file, 1, 1, 'a step without "draw nothing"', 'none');
}

function parseList<Item>(line: Line, parseItem: () => Item): readonly Item[] {
  const items = [parseItem()];
  while (line.accept(',')) items.push(parseItem());
  line.expectEnd();
  return items;
}

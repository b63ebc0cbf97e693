import { findShownStep, showsConclusion } from './lesson-progress.js';

const at = (atMs: number, actions: number) => ({ atMs, actions });
const write = { id: 'write', passed: true, statements: [], began: at(0, 0), ended: at(50, 1) };
const kill = { ...write, id: 'kill', began: at(50, 1), ended: at(50, 2) };
const elect = { ...write, id: 'elect', began: at(50, 2), ended: at(90, 2) };
const pictures = [at(20, 1), at(50, 1), at(50, 2), at(90, 2)];

test('the text follows the picture back in time', () => {
  const shown = pictures.map((picture) => findShownStep([write, kill, elect], 2, picture));
  expect(shown).toEqual([0, 0, 2, 2]);
});

test('a conclusion belongs to the last picture of its step, also if the step takes no time', () => {
  for (const step of [write, kill, elect]) {
    expect(pictures.filter((picture) => showsConclusion(step, picture))).toEqual([step.ended]);
  }
});

test('a step that failed has no conclusion', () => {
  expect(showsConclusion({ ...write, passed: false }, write.ended)).toBe(false);
});

import { readFileSync } from 'node:fs';
import { parseScenario, parseTexts, splitLesson } from '../index.js';

const FILE = `# The leader fails
Another node takes over.

    cluster ada, bob, cy

## killed: The leader is killed
Its process ends.
> The others elect a new leader.

    until leader
    kill leader   # SIGKILL
`;

test('a lesson in one file has its scenario and its texts', () => {
  const { scenario, texts } = splitLesson('mine', FILE);
  const [step] = parseScenario('mine', scenario).steps;
  expect(step).toMatchObject({ id: 'killed', line: 6 });
  expect(step?.statements.map(({ text }) => text)).toEqual(['until leader', 'kill leader']);
  const { title, steps } = parseTexts('mine', texts ?? '');
  expect({ title, proves: steps.get('killed')?.proves }).toEqual({
    title: 'The leader fails',
    proves: 'The others elect a new leader.',
  });
});

function parseLesson(file: string): void {
  const { scenario, texts } = splitLesson('mine', file);
  if (texts !== null) parseTexts('mine', texts);
  parseScenario('mine', scenario);
}

test.each([
  ['kill leader', 'kil leader', '11:5'],
  ['cluster ada', 'clustr ada', '4:5'],
  ['# The leader fails', '#The leader fails', '1:1'],
  ['    cluster', '  cluster', '4:1'],
  ['    cluster', 'cluster', '4:1'],
  ['    kill', '   kill', '11:1'],
  ['    until leader\n    kill', '  until leader as L\n  kill', '10:1'],
  ['## killed:', '##killed:', '6:1'],
  ['> The others', '> on: The others', '8:1'],
  ['    until leader\n    kill leader   # SIGKILL', '', '6:1'],
])('if %j is written as %j, the error names %s', (right, wrong, place) => {
  expect(() => parseLesson(FILE.replace(right, wrong))).toThrow(
    new RegExp(`^mine[.a-z]*:${place}:`),
  );
});

test.each([
  '- Two nodes are left:\n  - one of them wins.',
  '1. The others\n   wait for a timeout, and\n   get no heartbeat from it.',
  ' Its process ends.',
  '  # of nodes: 3',
  'In this\ncluster ada is the leader.',
])('%j is a text, and no statement with a wrong indent', (text) => {
  const file = FILE.replace('Its process ends.', text);
  const { scenario, texts } = splitLesson('mine', file);
  expect(parseScenario('mine', scenario).steps[0]?.statements).toHaveLength(2);
  expect(texts).toContain(text);
  expect(() => parseLesson(file.replace('    kill', '   kill'))).toThrow('"   kill leader');
});

test('blank lines may come before the title', () => {
  expect(() => parseLesson(`\n\n${FILE}`)).not.toThrow();
  expect(() => parseLesson(`\n${FILE.replace('kill leader', 'kil leader')}`)).toThrow(':12:5:');
});

test('a mistake in a scenario without texts names its line too', () => {
  expect(() => parseLesson('# A comment\nclustr ada\nstep one\n  wait 1s')).toThrow(':2:1:');
  expect(() => parseLesson('# A comment\ncluster ada\nstpe one\n  wait 1s')).toThrow(':3:1:');
});

test('a scenario without texts is a lesson too', () => {
  const path = new URL('../leader-off.scenario', import.meta.url);
  const text = readFileSync(path, 'utf8');
  expect(splitLesson('mine', text)).toEqual({ scenario: text, texts: null });
});

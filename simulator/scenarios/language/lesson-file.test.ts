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
  const { scenario, texts } = splitLesson(FILE);
  const [step] = parseScenario('mine', scenario).steps;
  expect(step).toMatchObject({ id: 'killed', line: 6 });
  expect(step?.statements.map(({ text }) => text)).toEqual(['until leader', 'kill leader']);
  const { title, steps } = parseTexts('mine', texts ?? '');
  expect({ title, proves: steps.get('killed')?.proves }).toEqual({
    title: 'The leader fails',
    proves: 'The others elect a new leader.',
  });
});

test('an error names the line of the file', () => {
  const { scenario } = splitLesson(FILE.replace('kill leader', 'kil leader'));
  expect(() => parseScenario('mine', scenario)).toThrow(/^mine\.scenario:11:/);
});

test('a scenario without texts is a lesson too', () => {
  const path = new URL('../leader-off.scenario', import.meta.url);
  const text = readFileSync(path, 'utf8');
  expect(splitLesson(text)).toEqual({ scenario: text, texts: null });
});

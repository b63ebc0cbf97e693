import { textOf } from '../../repository/tree.js';
import { plant } from './bug.js';
import { SOURCE_BUGS } from './bugs/index.js';

test.each(SOURCE_BUGS)('$name: each edit matches exactly once', (bug) => {
  const source = textOf(bug.file);
  expect(plant(bug, source)).not.toBe(source);
  expect(() => plant(bug, '')).toThrow('0 times');
  expect(() => plant(bug, source + source)).toThrow('2 times');
});

test('each bug has its own name', () => {
  const names = SOURCE_BUGS.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
});

import { verifyFencing } from './locks.js';

const turn = (owner: string, last = 'refused'): string[] =>
  ['owner', 'owner', 'owner', last].map((kind) => `${owner} ${kind}`);

test('owners in the order of their revisions pass', () => {
  expect(verifyFencing([...turn('go 2'), ...turn('relevo 3')]).violations).toEqual([]);
});

test.each([
  ['an older fencing revision', [...turn('go 3'), ...turn('relevo 2')]],
  ['after the lock was lost', [...turn('go 2', 'late'), ...turn('relevo 3')]],
  ['lost or repeated', [...turn('go 2'), 'go 2 owner', ...turn('relevo 3')]],
  ['never went from one library', [...turn('go 2'), ...turn('go 3')]],
])('it finds: %s', (text, values) => {
  expect(verifyFencing(values).violations.join()).toContain(text);
});

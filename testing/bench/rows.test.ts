import { chooseRows, groupRows, ROWS } from './rows.js';

test('each row has a name of its own', () => {
  expect(new Set(ROWS.map(({ name }) => name)).size).toBe(ROWS.length);
});

test('only light rows with the same kind of cluster share it, and only on request', () => {
  const rows = chooseRows('put,kill,secure-get,get,http-get,idle,get');
  const namesOf = (shares: boolean): string[] =>
    groupRows(rows, shares).map((group) => group.map(({ name }) => name).join());
  expect(namesOf(true)).toEqual(['put,get', 'kill', 'secure-get', 'http-get', 'idle']);
  expect(namesOf(false)).toEqual(['put', 'kill', 'secure-get', 'get', 'http-get', 'idle']);
});

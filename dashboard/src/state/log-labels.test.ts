import { createLabeller } from './log-labels.js';

function labels(lengthMax: number, ...texts: string[]): string[] {
  const cells = texts.map((text, index) => {
    const [operation, key, , value] = text.split(' ');
    return { index, term: 1, kind: 'command', text, operation, key, value };
  });
  return cells.map(createLabeller(cells, lengthMax));
}

test('short keys keep their values', () => {
  expect(labels(6, 'put x = 1', 'put y = twelve', 'delete x', 'lease-grant')).toEqual([
    'x=1',
    'y=twe…',
    '−x',
    'lease…',
  ]);
});

test('internal entries do not show their names', () => {
  expect(labels(10, 'open-session', 'member')).toEqual(['∗', '∗']);
});

test('long keys show the part in which they differ, wherever it is', () => {
  const keys = [
    '/registry/services/api-17/config',
    '/registry/services/api-18/config',
    '/registry/pods/default/web-0',
    '/registry/pods/default/web-1',
  ];
  expect(labels(10, ...keys.map((key) => `put ${key} = {}`))).toEqual([
    'api-17',
    'api-18',
    'web-0',
    'web-1',
  ]);
  expect(labels(6, ...keys.map((key) => `txn ${key}`))).toEqual([
    '…pi-17',
    '…pi-18',
    '…web-0',
    '…web-1',
  ]);
});

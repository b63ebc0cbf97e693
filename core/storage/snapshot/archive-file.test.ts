import { FORMAT, seal } from '../sealed-line.js';
import { ARCHIVE_HEADER } from './archive-file.js';

const HEADER = { source: 'a', revision: 7, takenAt: '2027-01-01T00:00:00Z', previous: null };

function readHeader(changes: object) {
  const line = seal('changes', { format: FORMAT, ...HEADER, ...changes });
  return ARCHIVE_HEADER.read(line, 0, line.length - 1);
}

test('a header reads back', () => {
  expect(readHeader({})).toEqual(HEADER);
});

test.each([{ format: FORMAT + 1 }, { revision: -1 }, { takenAt: 1 }, { source: null }])(
  'a header with %j is refused, although its checksum is right',
  (changes) => {
    expect(readHeader(changes)).toBeNull();
  },
);

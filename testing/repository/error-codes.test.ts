/** The table in docs/errors.md stays complete. */
import { ERRORS } from '#core/api/errors.js';
import type { RelevoErrorCode } from '#library/index.js';
import { textOf } from './tree.js';

/** The compiler reports a code of the library that is missing here. */
const CODES: Record<RelevoErrorCode, unknown> = {
  ...ERRORS,
  conflict: null,
  'not-owner': null,
  plaintext: null,
};

test('the table has each error code once, with advice, and no other code', () => {
  const rows = [...textOf('docs/errors.md').matchAll(/^\| (`.+?) \| \S.* \|$/gm)];
  const listed = rows.flatMap(([, codes = '']) => codes.replaceAll('`', '').split(', '));
  expect(listed.sort()).toEqual(Object.keys(CODES).sort());
});

/** The checks of `npm run verify` that need no compilation must also pass in a fresh clone. */
import { runNode, ROOT } from './tree.js';

const QUICK = [
  'dependency rules',
  'protocol lint',
  'generated code is up to date',
  '.env.example is up to date',
  'no big files',
];

describe('verify', () => {
  test('R6 R11 its quick checks pass: rules, protocol, generated code, .env.example', () => {
    const { status, output } = runNode(ROOT, 'scripts/verify.js', ...QUICK);
    expect(output).toContain(`${QUICK.length} passed, 0 failed`);
    expect(status).toBe(0);
  });

  test('an unknown check is a usage error that lists the known ones', () => {
    const { status, output } = runNode(ROOT, 'scripts/verify.js', 'spelling');
    expect(status).toBe(2);
    expect(output).toContain('Unknown check spelling');
    expect(output).toContain('dependency rules');
  });
});

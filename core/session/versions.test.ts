import {
  commonProtocol,
  formatProblem,
  PROGRAM,
  protocolProblem,
  printableRelease,
} from './versions.js';

const said = (protocolMin: number, protocolMax: number, formatMax = 1) => ({
  release: '0.1.0',
  protocolMin,
  protocolMax,
  formatMax,
});

test.each([
  ['one version and a range', said(1, 1), said(1, 3), 1],
  ['the highest of both', said(1, 3), said(2, 5), 3],
  ['one within the other', said(1, 9), said(4, 4), 4],
  ['none', said(1, 2), said(3, 4), null],
  ['none, with one that sends no versions', said(0, 0), said(1, 4), null],
])('the protocol that is spoken: %s', (_, one, other, common) => {
  expect(commonProtocol(one, other)).toBe(common);
  expect(commonProtocol(other, one)).toBe(common);
});

test('the release of another program has no control characters', () => {
  const release = `\u001b[2J${'x'.repeat(99)}`;
  expect(printableRelease({ ...said(1, 1), release })).toMatch(/^\?\?2Jx{35,37}$/);
});

test('two that share nothing are told apart by release, with what to do; so is who can not read', () => {
  const old = { who: 'ada', versions: said(1, 1) };
  const later = { who: 'bob', versions: { ...said(2, 3, 2), release: '0.9.0' } };
  expect(protocolProblem(old, later)).toBe(
    'ada (release 0.1.0) speaks version 1 of the protocol, bob (release 0.9.0) versions 2 to 3: ' +
      'upgrade by way of a release that speaks a version of each, or run the same release on both',
  );
  expect(formatProblem(later, 2)).toBeNull();
  expect(formatProblem(later, 3)).toMatch(
    /^bob \(release 0.9.0\) reads formats up to level 2, .*3/,
  );
  expect(formatProblem(old, 1)).toBeNull();
});

test('a release reads at least what it writes', () => {
  expect(PROGRAM.formatWritten).toBeLessThanOrEqual(PROGRAM.formatMax);
  expect(PROGRAM.protocolMin).toBeLessThanOrEqual(PROGRAM.protocolMax);
});

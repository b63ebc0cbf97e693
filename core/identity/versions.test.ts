import { PROGRAM, protocolProblem } from './versions.js';

test('another release with the same protocol version is accepted', () => {
  expect(protocolProblem('bob', { ...PROGRAM, release: '7.0.0' }, 'ada')).toBeNull();
});

test('a higher protocol version is refused, with both releases and the remedy', () => {
  expect(protocolProblem('bob', { release: '7.0.0', protocol: 2 }, 'ada')).toBe(
    'bob (release 7.0.0) speaks version 2 of the protocol, ' +
      `and ada (release ${PROGRAM.release}) version 1: run the same release on both`,
  );
});

test('the release of another program cannot flood or control a terminal', () => {
  const release = `\u001b[2J\n${'9'.repeat(1_000)}`;
  expect(protocolProblem('bob', { release, protocol: 2 }, 'ada')).toMatch(
    /^bob \(release \?\?2J\?9{35}\) speaks/,
  );
});

/** Lines of the command `relevo`, in order, with their exit statuses and a part of their output. */
import { onBothBackends } from '../etcd-fixture.js';
import { outputOf, spawnRelevo } from '../fixture.js';

const LINES: readonly (readonly [line: string, status: number, output: RegExp])[] = [
  ['set cli/a one -o json', 0, /"revision"/],
  ['set cli/a two --ttl 600s -o json', 0, /"ttl"/],
  ['incr cli/a', 2, /^$/],
  ['incr cli/n 5', 0, /^5/],
  ['get cli/a', 0, /^two/],
  ['ls cli/', 0, /cli\/a/],
  ['history cli/a', 0, /one.*two/s],
  ['expire cli/a 599.5', 0, /^OK/],
  ['expire cli/missing 5m', 1, /^$/],
  ['lease grant 600', 0, /^\d+/],
  ['lease list', 0, /600/],
  ['del cli/a', 0, /1/],
  ['get cli/a', 1, /^$/],
  ['member list', 0, /voter/],
  ['cluster', 0, /leader/],
];

describe('the command', () =>
  onBothBackends((sharedBackend) => {
    test('writes, reads and deletes a key, and shows the cluster', async () => {
      const { relevo } = await sharedBackend();
      for (const [line, status, output] of LINES) {
        const answered = await relevo(...line.split(' '));
        expect([line, answered]).toMatchObject([
          line,
          { status, out: expect.stringMatching(output) as string },
        ]);
      }
    });

    test('runs a program under a lock', async () => {
      const words = ['lock', 'cli/lock', '--', 'echo', 'held'];
      expect(await outputOf(spawnRelevo(words, await sharedBackend()))).toContain('held');
    });
  }));

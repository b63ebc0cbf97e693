/** Whatever a process may open, its ports together take less, and each of them takes some. */
import fc from 'fast-check';
import { NO_CONNECTIONS, budgetDescriptors, type PortLimits } from './open-files.js';

const PORTS: PortLimits = {
  clients: { connectionsMax: 4_096 },
  peers: { connectionsMax: 128 },
  http: { connectionsMax: 256 },
};
const ASKED = { peers: PORTS.peers, http: PORTS.http, memoryBytes: 4_096 * 112 * 1024 };

test('the ports leave files for the process itself, whatever its limit', () => {
  fc.assert(
    fc.property(fc.integer({ min: 128, max: 6_000 }), (openFiles) => {
      const { clients, peers, http } = budgetDescriptors(ASKED, openFiles);
      const most = [clients, peers, http].map(({ connectionsMax: count }) => {
        expect(count).toBeGreaterThanOrEqual(12);
        return count + Math.max(4, Math.min(64, Math.ceil(count / 8)));
      });
      expect(most.reduce((sum, one) => sum + one)).toBeLessThanOrEqual(openFiles - 64);
    }),
  );
});

test('a limit that is high enough changes nothing', () => {
  for (const openFiles of [5_200, Infinity]) {
    expect(budgetDescriptors(ASKED, openFiles)).toEqual({ ...PORTS, warning: null });
  }
});

test('a limit of 1,024 is warned of, with what it comes to and the remedy', () => {
  const { clients, warning } = budgetDescriptors({ ...ASKED, peers: NO_CONNECTIONS }, 1_024);
  expect(clients).toEqual({ connectionsMax: 777, isCapped: true });
  expect(warning).toMatch(/only 1024 files.*only 777 .*ulimit -n/);
});

test('with much memory, clients get the files that are left, and a warning only if those are few', () => {
  const asked = { ...ASKED, memoryBytes: 2 ** 30 };
  const { clients, warning } = budgetDescriptors(asked, 6_000);
  expect([clients.connectionsMax, warning]).toEqual([5_440, null]);
  expect(budgetDescriptors(asked, 1_024).warning).toMatch(/^this process can open only 1024 files/);
  expect(budgetDescriptors(asked, Infinity).clients.connectionsMax).toBeLessThan(Infinity);
});

test('a limit that leaves no room is refused with the remedy', () => {
  expect(() => budgetDescriptors(ASKED, 127)).toThrow(
    /only 127 files, but needs at least 128; .*LimitNOFILE/,
  );
});

/** Whatever a process may open, its ports together take less, and each of them takes some. */
import fc from 'fast-check';
import { NO_CONNECTIONS, shareOpenFiles, type PortLimits } from './open-files.js';

const ASKED: PortLimits = {
  clients: { connectionsMax: 4_096, connectionsPerAddressMax: 1_024 },
  peers: { connectionsMax: 128, connectionsPerAddressMax: 32 },
  http: { connectionsMax: 256, connectionsPerAddressMax: 64 },
};

test('the ports leave files for the process itself, whatever its limit', () => {
  fc.assert(
    fc.property(fc.integer({ min: 128, max: 6_000 }), (openFiles) => {
      const { clients, peers, http } = shareOpenFiles(ASKED, openFiles);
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
    expect(shareOpenFiles(ASKED, openFiles)).toEqual({ ...ASKED, warning: null });
  }
});

test('a limit of 1,024 is warned of, with what it comes to and the remedy', () => {
  const { clients, warning } = shareOpenFiles({ ...ASKED, peers: NO_CONNECTIONS }, 1_024);
  expect(clients).toEqual({
    connectionsMax: 735,
    connectionsPerAddressMax: 367,
    isCapped: true,
  });
  expect(warning).toMatch(
    /MAX_CONNECTIONS is 4096.*only 1024 files.*only 735 .* 367 from one address; .*ulimit -n/,
  );
});

test('where all clients come through one balancer, that one may take them all', () => {
  const clients = { connectionsMax: 4_096, connectionsPerAddressMax: 4_096 };
  const shared = shareOpenFiles({ ...ASKED, clients }, 1_024).clients;
  expect(shared.connectionsPerAddressMax).toBe(shared.connectionsMax);
});

test('a limit that leaves no room is refused with the remedy', () => {
  expect(() => shareOpenFiles(ASKED, 127)).toThrow(
    /only 127 files, but needs at least 128; .*LimitNOFILE/,
  );
});

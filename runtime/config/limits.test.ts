import { loadNodeConfig, loadProxyConfig } from './index.js';
import { MIB } from './settings/units.js';

const directory = import.meta.dirname;

test('the default limits', () => {
  const connection = {
    requestsPerConnection: 8_192,
    bytesPerConnection: 16 * MIB,
    sessionsPerConnection: 100,
  };
  expect(loadProxyConfig([], {}, directory)).toMatchObject(connection);
  expect(loadNodeConfig([], { MAX_MEMORY: '2GiB' }, directory)).toMatchObject({
    ...connection,
    trailingEntries: 10_000,
    trailingBytes: 64 * MIB,
  });
});

test.each([
  [{ SNAPSHOT_ENTRIES: '105' }, { trailingEntries: 10 }],
  [{ SNAPSHOT_BYTES: '1MiB' }, { trailingBytes: MIB }],
  [{ MAX_MEMORY: '320MiB' }, { sessionsMax: 20_000, bytesPerConnection: 8 * MIB }],
  [{ MAX_MEMORY: '2GiB' }, { sessionsMax: 100_000 }],
])('with %j, a node has %j', (environment, limits) => {
  expect(loadNodeConfig([], environment, directory)).toMatchObject(limits);
});

import { resolve } from 'node:path';
import type { ConnectOptions } from '#library/index.js';
import { Connections } from '../connections.js';
import { runLine } from './run-line.js';
import { settingsForEndpoints } from '../settings.js';
import { TestWorld } from '../testing/test-world.js';
import { loadCommands } from '../commands/index.js';

const COMMANDS = await loadCommands();

test('a line uses the endpoints and the certificate of the prompt, unless it names others', async () => {
  const asked: [readonly string[], ConnectOptions][] = [];
  const world = new TestWorld();
  const { connect } = world;
  world.connect = (endpoints, options) => {
    asked.push([endpoints, options]);
    return connect(endpoints, options);
  };
  const settings = settingsForEndpoints(['127.0.0.1:7'], world, '/etc/relevo/tls');
  const connections = new Connections(world);
  const { signal } = new AbortController();
  const context = { cli: world, settings, commands: COMMANDS, connections, signal };
  await runLine('get a', context);
  await runLine('get a', context);
  await runLine('get a --tls-dir /etc/other', context);
  await connections.close();
  await world.close();
  expect(asked).toMatchObject([
    [['127.0.0.1:7'], { tls: { certificate: resolve('/etc/relevo/tls/client.pem') } }],
    [['127.0.0.1:7'], { tls: { certificate: resolve('/etc/other/client.pem') } }],
  ]);
});

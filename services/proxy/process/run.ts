/** Runs a proxy as a program. */
import process from 'node:process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  DATA_ROOT,
  endpointText,
  loadProxyConfig,
  registerProxies,
  proxyUsage,
  settingsDirectory,
  type ProxyConfig,
} from '../../../runtime/config/index.js';
import { runService } from '../../../runtime/lifecycle/index.js';
import { startProxy, type Decorate } from './start.js';
import type { Log } from '../../../runtime/telemetry/index.js';

/**
 * Runs a proxy until a signal stops it. `argv`: the arguments without the name of the program. `decorate`: for the
 * entry points of tests.
 */
export function runProxy(argv: readonly string[], decorate?: Decorate): Promise<void> {
  const directory = settingsDirectory(process.env, process.cwd());
  return runService(
    argv,
    proxyUsage,
    () => [loadProxyConfig(argv, process.env, directory)],
    async (config, { logger }) => {
      const log: Log = (level, event, data) => logger.log(level, event, data);
      const proxy = await startProxy(config, log, decorate);
      noteInFolder(config, join(directory, DATA_ROOT), log);
      return {
        label: `proxy ${config.name} on port ${proxy.port}`,
        notReady: () => proxy.notReady(),
        stop: () => proxy.stop(),
      };
    },
  );
}

/**
 * Records the proxy's address, so that commands in the same folder find it. `npm start` does this for its own proxies.
 */
function noteInFolder(
  { host, port, clusterName: clusterId }: ProxyConfig,
  dataFolder: string,
  log: Log,
): void {
  if (process.env['RELEVO_PARENT_PIPE'] === '1' || !existsSync(dataFolder)) return;
  const isEverywhere = host === '0.0.0.0' || host === '::';
  const endpoints = [endpointText(isEverywhere ? '127.0.0.1' : host, port)];
  try {
    const running = { processId: process.pid, clusterId, endpoints, tlsDirectory: null };
    process.on('exit', registerProxies(dataFolder, running));
  } catch (error) {
    log('info', 'proxy address not recorded; commands in this folder need --endpoints', { error });
  }
}

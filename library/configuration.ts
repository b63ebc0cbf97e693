/** Turns the configuration of the command `relevo` into options of a client, for the command and `Relevo.fromEnv`. */
import process from 'node:process';
import { loadClientConfig, type ClientConfig } from '#runtime/config/client.js';
import { invocationDirectory, settingsDirectory } from '#runtime/config/sources/dot-env.js';
import { RelevoError } from './error.js';
import type { ClientOptions } from './types.js';

export function toClientOptions(config: ClientConfig): ClientOptions {
  const { timeoutMs, proxyOnly, nodes, plaintext, tls, clusterId, user } = config;
  return {
    timeoutMs,
    proxyOnly,
    nodes,
    plaintext: plaintext === 'all',
    ...(tls !== null && { tls: tls.files }),
    ...(clusterId !== null && { clusterId }),
    ...(user !== null && { user }),
  };
}

/** Throws a ConfigError, or a RelevoError if the default endpoint could lead to another cluster than the user's. */
export function loadProcessConfig(): ClientConfig {
  const [environment, directory] = [process.env, process.cwd()];
  const config = loadClientConfig(
    [],
    environment,
    settingsDirectory(environment, directory),
    invocationDirectory(environment, directory),
    'RELEVO_ENDPOINTS=HOST:PORT',
  );
  if (config.unreachableReason === null) return config;
  throw new RelevoError('connection-lost', 'not-done', config.unreachableReason);
}

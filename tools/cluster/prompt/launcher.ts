/** Gives the command line control of the processes of `npm start`. The commands are in services/client/cli/commands. */
import {
  PreconditionFailed,
  settingsForEndpoints,
  withLoginAdvice,
  type CliEnvironment,
  type Launcher,
  type Settings,
} from '#services/client/cli/index.js';
import type { Cluster } from '../cluster.js';
import { ClusterError } from '../error.js';
import { wrapLines } from '../wrap.js';
import { logActions } from './log-actions.js';
import { networkActions } from './network-actions.js';
import { memberActions, processActions } from './process-actions.js';
import { listServices } from './targets.js';

/** The settings of the prompt, which knows the nodes even if the proxy dies before the first command. */
export function promptSettings(cluster: Cluster, cli: CliEnvironment): Settings {
  const settings = settingsForEndpoints(cluster.endpoints, cli, cluster.tlsDirectory);
  return { ...settings, nodes: cluster.nodeAddresses };
}

export function createLauncher(cluster: Cluster): Launcher {
  const actions = {
    ...processActions(cluster),
    ...memberActions(cluster),
    ...networkActions(cluster),
    ...logActions(cluster),
  };
  return {
    services: () => listServices(cluster),
    run: (action, invocation, words, options) =>
      actions[action](invocation, words, options).catch((error: unknown) => {
        // An error of the cluster is a problem of the command, and not a bug.
        if (!(error instanceof ClusterError || error instanceof PreconditionFailed)) throw error;
        const { isTerminal, columns } = invocation.cli.stderr;
        const width = isTerminal ? columns - 'relevo: '.length : Infinity;
        const message = withLoginAdvice(error.message, invocation.cli);
        throw new PreconditionFailed(wrapLines(message, width).join('\n'));
      }),
  };
}

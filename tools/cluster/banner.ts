/**
 * Formats what `npm start` prints at its start: the addresses and directories of the processes, and some first commands
 * to try.
 */
import { shortPath } from '#services/client/cli/index.js';
import type { Cluster } from './cluster.js';
import type { Control } from './control.js';
import { PROXY_HTTP_PORT, PROXY_PORT } from './layout.js';
import { FIRST_NODE_PORT } from './ports.js';
import { freshCommand } from './record.js';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';

/** Returns the lines to print before the processes start. They explain every deviation from the defaults. */
export function startLines(cluster: Cluster): readonly string[] {
  const { dataDirectory, wiped, reused, nodes, proxies, settings } = cluster;
  const lines: string[] = [];
  if (wiped) lines.push(`--fresh: removed the old data in ${dataDirectory}`);
  if (reused) {
    const fresh = freshCommand(dataDirectory);
    lines.push(`using the existing data in ${dataDirectory} (to delete it: ${fresh})`);
  }
  const [firstNode] = nodes;
  lines.push(...settings.warnings);
  if (settings.ignored.length > 0) {
    lines.push(
      `ignored, because ${COMMAND_NAMES.start} sets these for each process: ${settings.ignored.join(', ')}`,
    );
  }
  if (!reused && settings.nodes === null && firstNode?.port !== FIRST_NODE_PORT) {
    lines.push(
      `port ${FIRST_NODE_PORT} or one of the next is in use, so the nodes use ports from ${firstNode?.port}`,
    );
  }
  const [proxy] = proxies;
  if (proxy !== undefined && settings.proxyPort === null && proxy.port !== PROXY_PORT) {
    lines.push(`port ${PROXY_PORT} is in use, so the proxy uses port ${proxy.port}`);
  }
  if (
    proxy !== undefined &&
    settings.proxyHttpPort === null &&
    proxy.httpPort !== PROXY_HTTP_PORT
  ) {
    lines.push(`port ${PROXY_HTTP_PORT} is in use, so the dashboard uses port ${proxy.httpPort}`);
  }
  return [
    ...lines,
    `starting ${formatCount(nodes.length, 'node', 'nodes')} and ${formatCount(proxies.length, 'proxy', 'proxies')}`,
  ];
}

/** Returns the lines to print when the cluster is ready. */
export function bannerLines(
  cluster: Cluster,
  leader: string | null,
  { token }: Pick<Control, 'token'>,
): readonly string[] {
  return [
    ...cluster.nodes.map((node) =>
      formatRow(
        node.name,
        node.address,
        `pid ${node.process.pid}`,
        shortPath(node.dataDirectory),
        node.name === leader ? 'leader' : 'follower',
      ),
    ),
    ...cluster.proxies.map((proxy) =>
      formatRow(
        proxy.name,
        proxy.address,
        `pid ${proxy.process.pid}`,
        `http://127.0.0.1:${proxy.httpPort}/metrics`,
        'proxy',
      ),
    ),
    ...cluster.proxies.map(
      (proxy) => `dashboard: http://127.0.0.1:${proxy.httpPort}/#token=${token}`,
    ),
    `logs: ${shortPath(cluster.logDirectory)}; data: ${shortPath(cluster.dataDirectory)} (text files; each node's keys are in its keys.txt)`,
    'try: set city Lima · get city · kill leader · cat keys.txt · cluster · help',
  ];
}

function formatRow(
  name: string,
  address: string,
  pid: string,
  location: string,
  role: string,
): string {
  return [name.padEnd(9), address.padEnd(16), role.padEnd(9), pid.padEnd(11), location].join(' ');
}

function formatCount(count: number, singular: string, plural: string): string {
  return `${count} ${count === 1 ? singular : plural}`;
}

/** Generates the --help texts of nodes and proxies. They show only the usual flags. */
import type { Setting } from './setting.js';
import {
  CLUSTER_SETTINGS,
  NODE_SETTINGS,
  PROXY_SETTINGS,
  SERVICE_SETTINGS,
} from './settings/index.js';

const TERMINAL_WIDTH = 80;
const DESCRIPTION_COLUMN = 27;

/** Returns the --help text of a node. `program` is the command as the user types it. */
export function nodeUsage(program: string): string {
  const { nodeId, name, dataDirectory, electionTimeout } = NODE_SETTINGS;
  const about =
    'Runs one node of a Relevo cluster. On one machine it needs no flag: the leader is called ada, ' +
    'and the followers bob and cy. If the cluster already has a leader, this node becomes a follower. ' +
    'PORT selects a node, and TIMEOUT is its election timeout, as in: 6787 10s.';
  return formatUsage(`${program} [PORT [TIMEOUT]]`, about, [
    [nodeId, 'ID', 'its id in that list (default: found by its address)'],
    [name, 'NAME', 'its name in logs and tables'],
    [dataDirectory, 'DIR', 'the directory of its text files (default: data/NAME)'],
    [electionTimeout, 'TIME', 'auto (default), 10s, or a range such as 300-600ms'],
  ]);
}

/** Returns the --help text of a proxy. `program` is the command as the user types it. */
export function proxyUsage(program: string): string {
  const { host, port, httpPort, backend, queueTimeoutMs } = PROXY_SETTINGS;
  const about =
    'Runs the proxy of a Relevo cluster. It sends writes to the leader, spreads reads over the healthy followers, and ' +
    'holds requests during an election. On one machine it needs no flag.';
  return formatUsage(program, about, [
    [host, 'ADDRESS', `where it listens (default: ${host.defaultText})`],
    [port, 'PORT', `for clients (default: ${port.defaultText})`],
    [httpPort, 'PORT', `for the dashboard and metrics (default: ${httpPort.defaultText})`],
    [backend, 'etcd://LIST', 'the members of an etcd cluster, instead of --nodes'],
    [
      queueTimeoutMs,
      'TIME',
      `how long a request waits for a leader (default: ${queueTimeoutMs.defaultText})`,
    ],
  ]);
}

type UsageRow = readonly [setting: Setting<unknown>, value: string, text: string];

/** Lists `ownRows` among the flags that nodes and proxies have in common. */
function formatUsage(program: string, about: string, ownRows: readonly UsageRow[]): string {
  const rows: UsageRow[] = [
    [CLUSTER_SETTINGS.nodes, 'LIST', 'the addresses of all nodes, in the same order everywhere'],
    ...ownRows,
    [SERVICE_SETTINGS.tlsDirectory, 'DIR', 'its certificates, made by relevo certs'],
    [SERVICE_SETTINGS.plaintext, 'all', 'allow connections from other hosts without TLS'],
    [SERVICE_SETTINGS.logLevel, 'LEVEL', 'error, warn, info (default) or debug'],
  ];
  const indent = ' '.repeat(DESCRIPTION_COLUMN);
  const lines = rows.map(
    ([{ flag }, value, text]) =>
      `  ${flag} ${value}`.padEnd(indent.length) + wrap(text, indent, TERMINAL_WIDTH).trimStart(),
  );
  const footer =
    'docs/settings.md explains all settings. Each can be a flag (--log-level), an environment ' +
    'variable (LOG_LEVEL), or a line in the file .env.';
  return [
    `Usage: ${program} [flags]`,
    wrap(about, '', TERMINAL_WIDTH),
    lines.join('\n'),
    wrap(footer, '', TERMINAL_WIDTH),
  ].join('\n\n');
}

/** Breaks lines at spaces. Every service loads this file, and wrap-ansi would load Unicode's tables into each. */
export function wrap(text: string, indent: string, width: number): string {
  const line = new RegExp(`\\S.{0,${width - indent.length - 1}}(?!\\S)|\\S+`, 'g');
  return (text.match(line) ?? []).map((words) => indent + words.trimEnd()).join('\n');
}

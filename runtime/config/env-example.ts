/** Generates .env.example and the text of --help from the tables of settings (R11). */
import type { Setting, SettingTable } from './setting.js';
import {
  CLIENT_SETTINGS,
  CLUSTER_SETTINGS,
  NODE_SETTINGS,
  PROXY_SETTINGS,
  SERVICE_SETTINGS,
  TLS_SETTINGS,
} from './settings/index.js';

type Settings = readonly Setting<unknown>[];

const WIDTH = 98;

const HEAD = `# Settings of Relevo. On one machine you need none. On several hosts, each needs a short file .env:
#
#   each node     NODES=172.31.0.11,172.31.0.12,172.31.0.13
#                 PLAINTEXT=all
#
#   the proxy     NODES=172.31.0.11,172.31.0.12,172.31.0.13
#                 PLAINTEXT=all
#                 PROXY_HOST=172.31.0.14
#
#   a client      RELEVO_ENDPOINTS=172.31.0.14:2379
#                 PLAINTEXT=all
#
# Use the private addresses of your hosts. PLAINTEXT=all is for a network that nobody else can reach;
# otherwise set TLS_DIR instead. The hosts must reach each other on the TCP ports 2379, 6787 and 16787.
#
# You can also copy this file to .env. To change a setting, remove the # before its name and write your
# value. Each line shows the default.
`;

const FIRST: SettingTable = {
  nodes: CLUSTER_SETTINGS.nodes,
  plaintext: SERVICE_SETTINGS.plaintext,
  tlsDirectory: SERVICE_SETTINGS.tlsDirectory,
  proxyHost: PROXY_SETTINGS.host,
  endpoints: CLIENT_SETTINGS.endpoints,
};

const PRECEDENCE = `# --- All other settings have defaults that usually fit ---
#
# Relevo uses the first value that it finds in this order: a flag (--node-id 6788), an environment variable,
# .env, the default. Each name can have the prefix RELEVO_ (RELEVO_PORT). The name with the prefix has priority.
# Use it if another program needs the name without it. Relevo ignores values that Kubernetes and Docker set
# for services (PROXY_PORT=tcp://...).
#
# Relevo reads .env in the current folder. If there is none, npm scripts read the one in the package's folder.
# Relative paths start in the folder of that .env; without a .env, in the current folder.
#
# A process does not start if a setting is wrong, and prints all wrong settings. An unknown name in .env is
# also an error. Unknown environment variables are ignored.
# npm start reads these settings too, except those that it must choose for each process (NODE_ID, PORT,
# DATA_DIR, TLS_DIR and others).
# Write times with a unit (500ms, 2s, 1m), and sizes in bytes or with a unit (4096, 64KiB, 1.5MiB).
`;

/** The exact content of .env.example. */
export function envExample(): string {
  const first = Object.values(FIRST);
  const shared = Object.values({ ...CLUSTER_SETTINGS, ...SERVICE_SETTINGS });
  const tls = Object.values(TLS_SETTINGS);
  return [
    HEAD,
    section('For several hosts', first),
    PRECEDENCE,
    section('Cluster: the same values on all nodes and proxies', without(CLUSTER_SETTINGS, first)),
    section('Node', without(NODE_SETTINGS, shared)),
    section('Proxy', without(PROXY_SETTINGS, [...first, ...shared])),
    section('Nodes and proxies', without(SERVICE_SETTINGS, [...first, ...tls])),
    section('Nodes and proxies: your own certificates', tls),
    section('Client', without(CLIENT_SETTINGS, first)),
  ].join('\n');
}

export const nodeUsage = (program: string): string => usage(program, NODE_SETTINGS);
export const proxyUsage = (program: string): string => usage(program, PROXY_SETTINGS);

function usage(program: string, table: SettingTable): string {
  const lines = Object.values(table).map(
    ({ flag, name, unit, defaultText, reason }) =>
      `  ${flag} <${unit}>\n` +
      wrapped(`${reason} Variable: ${name}. Default: ${defaultText}.`, '      '),
  );
  return `Usage: ${program} [flags]\n\n${lines.join('\n')}\n`;
}

function section(title: string, settings: Settings): string {
  return [`# --- ${title} ---`, '', ...settings.map(entry)].join('\n');
}

function entry(each: Setting<unknown>): string {
  const fallback = each.default === null ? ` Default: ${each.defaultText}.` : '';
  const reason = wrapped(`${each.reason}${fallback} Value: ${each.unit}.`, '# ');
  return `${reason}\n#${each.name}=${each.default ?? ''}\n`;
}

function without(table: SettingTable, others: Settings): Settings {
  return Object.values(table).filter((each) => !others.includes(each));
}

function wrapped(text: string, indent: string): string {
  const lines: string[] = [];
  let line = indent;
  for (const word of text.split(' ')) {
    if (line.length + word.length > WIDTH && line.trim() !== indent.trim()) {
      lines.push(line.trimEnd());
      line = indent;
    }
    line += `${word} `;
  }
  return [...lines, line.trimEnd()].join('\n');
}

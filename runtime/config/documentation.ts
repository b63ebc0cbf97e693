/**
 * Generates two files from the tables of settings: .env.example has the usual settings, and docs/settings.md has all
 * of them. `npm run generate` writes both, and a test fails if one is stale.
 */
import type { Setting, SettingTable } from './setting.js';
import {
  BACKEND_SETTINGS,
  CLIENT_SETTINGS,
  CLUSTER_SETTINGS,
  NODE_SETTINGS,
  PROXY_SETTINGS,
  SERVICE_SETTINGS,
  TLS_SETTINGS,
} from './settings/index.js';
import { SECURITY_SETTINGS } from './settings/shared.js';
import { wrap } from './usage.js';

type Section = readonly [title: string, settings: readonly Setting<unknown>[]];

const EXAMPLE_WIDTH = 100;

const EXAMPLE_INTRODUCTION = `# The usual settings of Relevo. docs/settings.md has all of them.
#
# On one machine you need none. To change one, copy this file to .env, remove the # before the name,
# and write your value. Each line shows the default.
#
# On several hosts, such as EC2 instances, each host needs a short .env with your private addresses:
#
#   each node     NODES=172.31.0.11,172.31.0.12,172.31.0.13
#                 PLAINTEXT=all
#
#   the proxy     NODES=172.31.0.11,172.31.0.12,172.31.0.13
#                 PLAINTEXT=all
#                 PROXY_HOST=172.31.0.14
#                 DASHBOARD_TOKEN=    # The dashboard asks for it. Make one: openssl rand -hex 16
#
#   a client      RELEVO_ENDPOINTS=172.31.0.14:2379
#                 PLAINTEXT=all
#
# Use PLAINTEXT=all only on a network that nobody else can reach. Otherwise set TLS_DIR instead.
# The hosts must reach each other on the TCP ports 2379, 6787 and 16787.
`;

const EXAMPLE_SECTIONS: readonly Section[] = [
  [
    'For several hosts',
    [
      CLUSTER_SETTINGS.nodes,
      SECURITY_SETTINGS.plaintext,
      SECURITY_SETTINGS.tlsDirectory,
      PROXY_SETTINGS.host,
      CLIENT_SETTINGS.endpoints,
    ],
  ],
  [
    'Nodes',
    [
      NODE_SETTINGS.name,
      NODE_SETTINGS.dataDirectory,
      NODE_SETTINGS.electionTimeout,
      NODE_SETTINGS.quorum,
    ],
  ],
  ['Proxies', [PROXY_SETTINGS.port, PROXY_SETTINGS.httpPort, PROXY_SETTINGS.queueTimeoutMs]],
  ['Nodes and proxies', [SERVICE_SETTINGS.logLevel, SERVICE_SETTINGS.memoryBytesMax]],
];

const PAGE_INTRODUCTION = `<!-- npm run generate writes this page from runtime/config/. -->

# Settings

On one machine you need no setting. [.env.example](../.env.example) has the usual ones, and this page has all.
Relevo uses the first value that it finds:

1. a flag, such as \`--log-level debug\` for \`LOG_LEVEL\`, or \`--timeout 5s\` for \`RELEVO_TIMEOUT\`
2. an environment variable
3. a line in the file \`.env\` in the current directory, such as \`LOG_LEVEL=debug\`
4. the default

Write times as \`500ms\`, \`2s\`, \`1m\`, \`1.5h\` or \`1d\`, sizes as \`4096\`, \`64KiB\` or \`1.5MiB\`, and lists with commas.
Words and units take any letter case, but \`1M\` is refused, because it could mean a month. Relative paths start in the
directory of \`.env\`. If a setting is wrong, or \`.env\` has an unknown name, the program says so and does not start.

Each name also works with the prefix \`RELEVO_\`, and then has priority. Use the prefix if Relevo shares the environment or the
\`.env\` of your application.

\`npm start\` reads the settings too, but chooses some for each process itself, such as \`NODE_ID\` and \`DATA_DIR\`.
`;

const PAGE_SECTIONS: readonly Section[] = [
  ['Nodes, proxies and the client', Object.values(SECURITY_SETTINGS)],
  [
    'Nodes and proxies',
    without({ ...CLUSTER_SETTINGS, ...SERVICE_SETTINGS }, SECURITY_SETTINGS, TLS_SETTINGS),
  ],
  ['Nodes', without(NODE_SETTINGS, CLUSTER_SETTINGS, SERVICE_SETTINGS)],
  ['Proxies', without(PROXY_SETTINGS, CLUSTER_SETTINGS, SERVICE_SETTINGS, BACKEND_SETTINGS)],
  ['Proxies in front of etcd', Object.values(BACKEND_SETTINGS)],
  ['The client', without(CLIENT_SETTINGS, SECURITY_SETTINGS)],
  ['Nodes and proxies with your own certificates', Object.values(TLS_SETTINGS)],
];

const NAMES = new Set(PAGE_SECTIONS.flatMap(([, settings]) => settings.map(({ name }) => name)));

/** Returns the text of .env.example. */
export function envExample(): string {
  const sections = EXAMPLE_SECTIONS.flatMap(([title, settings]) => [
    `# --- ${title} ---\n`,
    ...settings.map(formatExampleEntry),
  ]);
  return [EXAMPLE_INTRODUCTION, ...sections].join('\n');
}

/** Returns the text of docs/settings.md. The title of each section names the programs that read its settings. */
export function settingsPage(): string {
  const sections = PAGE_SECTIONS.map(
    ([title, settings]) =>
      `## ${title}\n\n| setting | default | meaning |\n| --- | --- | --- |\n${settings.map(formatPageRow).join('')}`,
  );
  return [PAGE_INTRODUCTION, ...sections].join('\n');
}

function formatExampleEntry(setting: Setting<unknown>): string {
  const defaultNote = setting.default === null ? ` Default: ${setting.defaultText}.` : '';
  const comment = `${setting.description}${defaultNote}`.replaceAll('`', '');
  return `${wrap(comment, '# ', EXAMPLE_WIDTH)}\n#${setting.name}=${setting.default ?? ''}\n`;
}

function formatPageRow(setting: Setting<unknown>): string {
  // The spaces let a browser break a long list.
  const defaultText =
    setting.default === null
      ? markNames(setting.defaultText)
      : `\`${setting.default.replaceAll(',', ', ')}\``;
  return `| \`${setting.name}\` | ${defaultText} | ${markNames(setting.description)} |\n`;
}

/** Puts the names of settings into backticks. */
function markNames(text: string): string {
  return text.replaceAll(/\b[A-Z_]+\b/g, (word) => (NAMES.has(word) ? `\`${word}\`` : word));
}

function without(table: SettingTable, ...others: SettingTable[]): Setting<unknown>[] {
  const excluded = others.flatMap((other) => Object.values(other));
  return Object.values(table).filter((setting) => !excluded.includes(setting));
}

/** No complaint about a setting shows a secret or a control character. The cases follow from the tables of settings. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  ConfigError,
  loadClientConfig,
  loadNodeConfig,
  loadProxyConfig,
  misspeltVariables,
} from './index.js';
import * as parsers from './parsers.js';
import type { SettingTable } from './setting.js';
import { CLIENT_SETTINGS, NODE_SETTINGS, PROXY_SETTINGS } from './settings/index.js';

type Load = (argv: string[], environment: Record<string, string>, directory: string) => unknown;

const directory = mkdtempSync(join(tmpdir(), 'relevo-secrets-'));
afterAll(() => rmSync(directory, { recursive: true }));

function complaintOf(load: Load, argv: string[], environment = {}, file = ''): string {
  writeFileSync(join(directory, '.env'), file);
  try {
    load(argv, environment, directory);
    return '';
  } catch (error) {
    if (error instanceof ConfigError) return error.message;
    throw error;
  }
}

const PEM = '-----BEGIN PRIVATE KEY----- hunter2';
const VALUES = [
  'etcd://root:hunter2,/@=hunter2@a:1',
  'https://a:1/?password=hunter2',
  'root:hunter2',
  PEM,
  '\x1b\x9b\u202e',
];

test.each<[string, Load, SettingTable]>([
  ['node', loadNodeConfig, NODE_SETTINGS],
  ['proxy', loadProxyConfig, PROXY_SETTINGS],
  ['client', loadClientConfig, CLIENT_SETTINGS],
])('the settings of a %s', (_, load, table) => {
  for (const { name, flag } of Object.values(table)) {
    const complaints = [
      ...VALUES.map((value) => complaintOf(load, [], { [name]: value })),
      complaintOf(
        load,
        [`${flag} hunter2`, `${flag}x=hunter2`, ...VALUES],
        {},
        `${name} hunter2\nhunter2`,
      ),
    ];
    if (/(USER|TOKEN|PASSWORD|SECRET)$/.test(name)) {
      complaints.push(complaintOf(load, [flag, 'hunter2', 'hunter2']));
    }
    expect(complaints.join('')).not.toMatch(/hunter2|[^\P{C}\n]/u);
  }
});

test.each(['~/a.pem', '$HOME/a.pem', '${HOME}/a.pem', '%USERPROFILE%\\a.pem'])(
  'the path %s is refused, because only a shell knows its beginning',
  (path) => expect(complaintOf(loadClientConfig, [`--cert=${path}`])).toContain('only a shell'),
);

test.each(['./$HOME', '~a', '100%', '\\\\host\\c$\\data'])('%s is a path', (text) => {
  expect(parsers.path.parse(text)).toBe(text);
});

test('the content of a key is no path, which a later error would print', () => {
  expect(complaintOf(loadClientConfig, [`--cert=${PEM}`])).toContain('expected the path');
});

test.each([
  ['RELEVO_USER=root:a#b', 'put quotes around'],
  ['RELEVO_ENDPOINTS 127.0.0.1:1', 'expected NAME=value'],
  ['RELEVO_USER="root:a#b"\nRELEVO_TIMEOUT=1s # a#b\nOTHER=a#b\nother line', /^$/],
])('no part of the line %j is dropped silently', (file, complaint) => {
  expect(complaintOf(loadClientConfig, [], {}, file)).toMatch(complaint);
});

test('a misspelt variable is named', () => {
  const environment = { RELEVO_ENDPOINT: 'a', RELEVO_USER: 'a', RELEVO_LOCK_KEY: 'a', USERS: 'a' };
  expect(misspeltVariables(environment)).toEqual([
    'RELEVO_ENDPOINT in the environment is ignored; did you mean RELEVO_ENDPOINTS?',
  ]);
});

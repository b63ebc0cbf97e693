import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { envExample, settingsPage } from './documentation.js';
import { loadClientConfig, loadNodeConfig, loadProxyConfig } from './index.js';
import type { SettingTable } from './setting.js';
import { CLIENT_SETTINGS, NODE_SETTINGS, PROXY_SETTINGS } from './settings/index.js';

const TWO_SCREENS = 95;

test.each([
  ['.env.example', envExample],
  ['docs/settings.md', settingsPage],
])('%s is up to date (npm run generate writes it)', (file, generate) => {
  expect(readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')).toBe(generate());
});

test('the page has each setting once', () => {
  const tables: SettingTable[] = [NODE_SETTINGS, PROXY_SETTINGS, CLIENT_SETTINGS];
  const names = new Set(tables.flatMap((table) => Object.values(table).map(({ name }) => name)));
  const listed = settingsPage().match(/(?<=^\| `)\w+/gm);
  expect(listed?.sort()).toEqual([...names].sort());
});

test('.env.example fits on two screens', () => {
  expect(envExample().split('\n').length).toBeLessThanOrEqual(TWO_SCREENS);
});

test.each([
  ['as it is', envExample()],
  ['with every setting enabled', envExample().replaceAll(/^#(?=[A-Z_]+=)/gm, '')],
])('a copy of .env.example changes nothing, %s', (_, text) => {
  const directory = mkdtempSync(join(tmpdir(), 'relevo-example-'));
  const load = () => [
    loadNodeConfig([], {}, directory),
    { ...loadProxyConfig([], {}, directory), isHttpPortGiven: undefined },
    // The command trusts only the nodes that somebody has named.
    {
      ...loadClientConfig([], {}, directory),
      areEndpointsGiven: undefined,
      nodes: undefined,
      whyNodesAreUnused: undefined,
    },
  ];
  try {
    const defaults = load();
    writeFileSync(join(directory, '.env'), text);
    expect(load()).toEqual(defaults);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

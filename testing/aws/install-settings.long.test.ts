/** install.sh --settings: one file has all settings of the user. */
import assert from 'node:assert/strict';
import { appendFileSync, readdirSync, writeFileSync } from 'node:fs';
import { parse } from 'dotenv';
import { Host } from './host.js';

const LIST = '172.31.0.11,172.31.0.12,172.31.0.13';

let host: Host;
beforeEach(() => {
  host = new Host();
});
afterEach(() => {
  host.close();
});

/** With null, the option is left out. */
function install(role: string, settings: string | null, expected = 0): string {
  writeFileSync(host.path('settings'), settings ?? '');
  const option = settings === null ? [] : ['--settings', host.path('settings')];
  const { status, output } = host.run('bootstrap.sh', role, LIST, '--plaintext', ...option);
  assert.equal(status, expected, output);
  return output;
}

const settingsOf = (service: string) => parse(host.read(`etc/relevo-${service}/.env`));
const stops = () => host.calls().filter((call) => call.startsWith('systemctl stop')).length;

test('the file overrides the defaults, and replaces earlier lines and changes by hand', () => {
  install('follower', null);
  const defaults = settingsOf('node');
  install('follower', '\uFEFF# Mine\r\n\r\nexport LOG_FORMAT = json\r\nCORS="a $b #c"');
  expect(settingsOf('node')).toEqual({ ...defaults, LOG_FORMAT: 'json', CORS: 'a $b #c' });
  appendFileSync(host.path('etc/relevo-node/.env'), 'LOG_LEVEL=debug\n');
  install('follower', '');
  expect([settingsOf('node'), stops()]).toEqual([defaults, 2]);
});

test('the same settings again, or no option, restart nothing', () => {
  for (const settings of ['LOG_LEVEL=warn\n', '# Quiet\n\nLOG_LEVEL=warn', null])
    install('proxy', settings);
  expect([settingsOf('proxy')['LOG_LEVEL'], stops()]).toEqual(['warn', 0]);
});

test('the generated token stays, and counts unless the file has another', () => {
  install('proxy', '');
  const generated = settingsOf('proxy')['DASHBOARD_TOKEN'] ?? assert.fail();
  install('proxy', 'DASHBOARD_TOKEN="my-own-long-token" # mine');
  assert.equal(settingsOf('proxy')['DASHBOARD_TOKEN'], 'my-own-long-token');
  host.command('sudo', '#!/bin/sh\n"$@"\n');
  assert.match(host.run('relevo-dashboard').output, /#token=my-own-long-token\nThe/);
  install('proxy', '');
  assert.equal(settingsOf('proxy')['DASHBOARD_TOKEN'], generated);
});

test.each([
  ['proxy', 'NODES=secret\n export RELEVO_PLAINTEXT = all', /remove NODES,RELEVO_PLAINTEXT,/],
  ['proxy', 'PROXY_HTTP_PORT=80', /remove PROXY_HTTP_PORT,/],
  ['follower', 'TLS_DIR: secret', /each line must be NAME=value/],
  ['client', '', /only for a node or a proxy/],
])('a %s refuses %j, and changes nothing', (role, settings, message) => {
  const output = install(role, settings, 2);
  assert.match(output, message);
  assert.doesNotMatch(output, /secret/);
  expect(readdirSync(host.path('etc'))).toEqual([]);
});

test('a proxy beside a node shares its memory, and stays when the option is left out', () => {
  const run = (...words: string[]) => host.run('bootstrap.sh', ...words, LIST, '--plaintext');
  expect(run('proxy', '--with-proxy').status).toBe(2);
  install('follower', null);
  expect(run('follower', '--with-proxy').status).toBe(0);
  const [node, proxy] = [settingsOf('node'), settingsOf('proxy')];
  expect(proxy).toMatchObject({ PROXY_NAME: 'bob-proxy', PROXY_ENDPOINTS: '172.31.0.12:2379' });
  const [nodeMiB = 0, proxyMiB = 0] = [node, proxy].map((each) =>
    Number.parseInt(each['MAX_MEMORY'] ?? ''),
  );
  expect(nodeMiB / proxyMiB).toBeCloseTo(2, 1);
  expect(host.calls()).toContain('systemctl enable -q relevo-proxy.service');
  expect(host.calls()).toContain('systemctl start --no-block relevo-proxy.service');

  install('follower', null);
  expect([settingsOf('node'), settingsOf('proxy'), stops()]).toEqual([node, proxy, 1]);
  install('follower', 'MAX_MEMORY=1GiB');
  expect([settingsOf('proxy')['MAX_MEMORY'], stops()]).toEqual(['1GiB', 3]);

  const { status, output } = host.install('upgrade', '--artefact', host.artefact('2.0.0').file);
  assert.equal(status, 0, output);
  expect(host.calls().filter((call) => call.startsWith('systemctl restart'))).toEqual([
    'systemctl restart --no-block relevo-node.service',
    'systemctl restart --no-block relevo-proxy.service',
  ]);
});

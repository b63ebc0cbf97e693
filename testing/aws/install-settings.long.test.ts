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

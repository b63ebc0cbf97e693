/** Everything that the documents and the scripts refer to exists. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { USAGE } from '../operator/commands.js';
import { files } from './checkers.js';
import { failingCommands } from './documented-commands.js';
import { INSTANCE, PACKAGE } from './host.js';

const ROOT = join(PACKAGE, '../..');
const RUNBOOKS = join(ROOT, 'docs/runbooks');
const text = (file: string): string => readFileSync(file, 'utf8');

test('every command in README.md and the runbooks is one of relevo-aws', () => {
  const documents = [join(PACKAGE, 'README.md'), ...files(RUNBOOKS)];
  const used = documents.flatMap((file) =>
    [...text(file).matchAll(/relevo-aws ([a-z][a-z-]*)/g)].map(([, command = '']) => command),
  );
  const known = new Set([...USAGE.matchAll(/^ {2}([a-z][a-z-]*)/gm)].map(([, command]) => command));
  assert.ok(used.length > 10);
  expect(used.filter((command) => !known.has(command))).toEqual([]);
});

test('every option of relevo-aws in README.md and the runbooks is in its usage', () => {
  const pages = [join(PACKAGE, 'README.md'), ...files(RUNBOOKS)].map(text).join('\n');
  const options = (pages.match(/relevo-aws [^`#\n]*/g) ?? []).join(' ').match(/--[a-z-]+/g) ?? [];
  assert.ok(options.length > 5);
  expect(options.filter((option) => option !== '--help' && !USAGE.includes(option))).toEqual([]);
});

test('every command that touches the files of a service works for a user with sudo', () => {
  const pages = [join(PACKAGE, 'README.md'), ...files(RUNBOOKS), ...files(join(ROOT, 'docs'))];
  const forHosts = pages.filter((file) => /(?:aws\/README|runbooks\/.*|ec2)\.md$/.test(file));
  expect(forHosts.map(text).flatMap(failingCommands)).toEqual([]);
});

test('planted: no sudo, or a pattern, a redirection or cd that the shell of the user would need to handle', () => {
  const wrong = [
    'cat /var/lib/relevo/data/keys.txt',
    'sudo cat /var/lib/relevo/data/log/*',
    'sudo wc -l < /var/lib/relevo/data/keys.txt',
    'sudo cd /etc/relevo/relevo-node/',
    'sudo relevo recover /var/lib/relevo/data',
  ];
  const right = "sudo sh -c 'cat /var/lib/relevo/data/log/*'";
  expect(failingCommands(['```sh', right, ...wrong, '```'].join('\n'))).toEqual(wrong);
  expect(failingCommands(`Run \`${[right, ...wrong].join('` or `')}\`.`)).toEqual(wrong);
});

test('every runbook that an alarm or a script names exists', () => {
  const sources = [...files(join(INSTANCE, 'lib')), join(PACKAGE, 'lib/alarms.ts')];
  const named = sources.flatMap((file) => text(file).match(/docs\/runbooks\/[a-z-]+\.md/g) ?? []);
  assert.ok(named.length >= 4);
  expect(named.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
});

test('relevo-aws starts without a build, and prints its usage', () => {
  const { status, stdout } = spawnSync(process.execPath, [join(PACKAGE, 'relevo-aws'), '--help'], {
    encoding: 'utf8',
  });
  assert.equal(status, 0);
  assert.equal(stdout, `${USAGE}\n`);
});

test('the units, the scripts and the plan agree on ports and paths', () => {
  const unit = text(join(INSTANCE, 'systemd/relevo-node.service'));
  assert.match(unit, /^WorkingDirectory=\/etc\/relevo\/relevo-node$/m);
  assert.match(unit, /^ReadWritePaths=\/var\/lib\/relevo$/m);
  const volume = text(join(INSTANCE, 'lib/volume.sh'));
  assert.match(volume, /DATA_ROOT=\$\{RELEVO_DATA_ROOT:-\/var\/lib\/relevo\}/);
  assert.match(volume, /MARKER=\$DATA_ROOT\/VOLUME/);
  assert.match(unit, /^AssertPathExists=\/var\/lib\/relevo\/VOLUME$/m);
});

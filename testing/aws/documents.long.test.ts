/** The commands of the pages work on an installed host, and the pages that the scripts name exist. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../repository/tree.js';
import { files } from './checkers.js';
import { failingCommands } from './documented-commands.js';
import { INSTANCE } from './host.js';

const text = (file: string): string => readFileSync(file, 'utf8');

test('every command that touches the files of a service works for a user with sudo', () => {
  const forHosts = [join(ROOT, 'docs/ec2.md'), ...files(join(ROOT, 'docs/runbooks'))];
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

test('every runbook that a script names exists', () => {
  const sources = files(join(INSTANCE, 'lib'));
  const named = sources.flatMap((file) => text(file).match(/docs\/runbooks\/[a-z-]+\.md/g) ?? []);
  assert.ok(named.length > 0);
  expect(named.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
});

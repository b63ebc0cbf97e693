/** The commands of the pages work on an installed host. */
import { textOf } from '../repository/tree.js';
import { failingCommands } from './documented-commands.js';
import { PAGES } from './lab/five-hosts/pages.js';

test('every command that touches the files of a service works for a user with sudo', () => {
  const forHosts = [...PAGES, 'docs/runbooks.md'];
  expect(forHosts.map(textOf).flatMap(failingCommands)).toEqual([]);
});

test('mutant: no sudo, or a pattern, a redirection or cd that the shell of the user would need to handle', () => {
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

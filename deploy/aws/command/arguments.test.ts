import { splitArguments } from './arguments.js';

test.each([
  ['up --nodes 5 --region eu-west-1 --yes', '--region eu-west-1', 'up --nodes 5 --yes', ''],
  ['--name=client down', '--name=client', 'down', ''],
  ['--name client down --yes', '--name client', 'down --yes', ''],
  ['client --name test get city', '--name test', 'client', 'get city'],
  ['client set -- --region x', '', 'client', 'set -- --region x'],
  ['client --help', '', 'client', '--help'],
  ['ssh client relevo --help', '', 'ssh client', 'relevo --help'],
])('%s', (line, ...expected) => {
  const { selection, own, remote } = splitArguments(line.split(' '));
  expect([selection, own, remote].map((words) => words.join(' '))).toEqual(expected);
});

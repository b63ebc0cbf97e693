import { relative } from 'node:path';
import { execa } from 'execa';
import { CASES } from '../fault-injection/cases.js';
import { repositoryFiles, ROOT, textOf } from '../repository/tree.js';
import { PROGRAMS } from './programs.js';
import { CI, FULL_RUN, type Plan } from './stages.js';

const commandsOf = ({ foreground, background }: Plan): string[] =>
  [...foreground, ...background].map(({ command }) => command);

/** The word after each occurrence of `prefix` in the commands of CI and the full run. */
function namesAfter(prefix: string): Set<string> {
  const commands = [...commandsOf(CI), ...commandsOf(FULL_RUN)].join('\n');
  return new Set(commands.match(new RegExp(`(?<=${prefix} )[\\w-]+`, 'g')));
}

/** Asks Jest which files the command runs. */
async function filesOf(command: string): Promise<string[]> {
  const listing = command.replace(/--outputFile=\S+/, '--listTests');
  const { stdout } = await execa('bash', ['-c', listing], { cwd: ROOT });
  return (JSON.parse(stdout) as string[]).map((path) => relative(ROOT, path));
}

test('CI runs each Jest file of the repository once', async () => {
  const runs = commandsOf(CI).filter((command) => command.includes('$REPORT'));
  const inCi = (await Promise.all(runs.map(filesOf))).flat();
  expect(inCi.sort()).toEqual(repositoryFiles().filter((file) => /\.test\.tsx?$/.test(file)));
});

test('each filter for Jest in the stages selects a file', async () => {
  // The filters stand before the first option.
  const filters = [...commandsOf(CI), ...commandsOf(FULL_RUN)].flatMap(
    (command) => /npm test -s --((?: [^\s-]\S*)*)/.exec(command)?.[1]?.match(/\S+/g) ?? [],
  );
  expect(filters).not.toEqual([]);
  const unused: string[] = [];
  for (const filter of new Set(filters)) {
    const files = await filesOf(`npm test -s -- ${filter} --json --outputFile=none`);
    if (files.length === 0) unused.push(filter);
  }
  expect(unused).toEqual([]);
});

test('the stages run every program and every case of faults, and no others', () => {
  expect(namesAfter('test:long --')).toEqual(new Set(PROGRAMS.map(({ name }) => name)));
  expect(namesAfter('test:long -- faults')).toEqual(new Set(Object.keys(CASES)));
});

test('CI has fixed seeds', () => {
  expect(commandsOf(CI).filter((command) => command.includes('$SEED'))).toEqual([]);
});

test('CI uses the Node of the image, and the oldest one that package.json allows', () => {
  const [, major] = /^ARG BASE=node:(\d+)/m.exec(textOf('deploy/docker/Dockerfile')) ?? [];
  const [, oldest] = /"node": ">=(.*)"/.exec(textOf('package.json')) ?? [];
  expect(textOf('.ci/run')).toContain(`on-node.sh ${major} `);
  expect(commandsOf(CI)).toContainEqual(expect.stringContaining(`on-node.sh ${oldest}.0 `));
});

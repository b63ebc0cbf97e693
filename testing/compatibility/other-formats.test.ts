/**
 * Each reader names a file of another release as such, and changes nothing.
 * `storage-check flips` tests the opposite case.
 */
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeId } from '#core/raft/index.js';
import { segmentPath, snapshotPath } from '#core/storage/paths.js';
import { seal } from '#core/storage/sealed-line.js';
import { lineFile } from '#core/storage/snapshot/line-file.js';
import { inspectDirectory } from '#services/client/cli/files/data-directory.js';
import { readDirectory } from '#services/client/cli/files/disk-operations.js';
import { TestWorld } from '#services/client/cli/testing/test-world.js';
import { Replica } from '#services/node/replica.js';
import { FIXTURES, hashFolder } from './fixtures.js';

const FIXTURE = join(FIXTURES, '1.0.0');
const SNAPSHOT = `snapshots/${readdirSync(join(FIXTURE, 'node/snapshots')).sort().at(-1)}`;
const BASE = 'archive/life-relevo-0f1c5e7a-1234567890/00000001-00000000.jsonl';
const CHANGES = 'archive/life-relevo-0f1c5e7a-1234567890/00000001-00000001.jsonl';

const UNCOMPARED = /lock\.json|unfinished-restore\.txt/;
const NEWER = 'a newer release of Relevo wrote it in format 7';

const FORMATS: readonly (readonly [
  name: string,
  message: string,
  file: (kind: string) => string | Uint8Array,
])[] = [
  ['a newer format with our checksum', NEWER, (kind) => seal(kind, { format: 7 })],
  [
    'a newer format with another CRC',
    NEWER,
    (kind) => `{"${kind}":{"format":7},"crc":"01234567"}\n{}\n{}\n`,
  ],
  [
    'a newer binary format',
    NEWER,
    (kind) => Buffer.from(`{"${kind}":{"format":7,"a":1},"xxh":"0"}\n\xff\0`, 'latin1'),
  ],
];

let folder: string;
let world: TestWorld;
const at = (...path: string[]): string => join(folder, ...path);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-formats-'));
  cpSync(FIXTURE, folder, { recursive: true });
  world = new TestWorld();
});
afterEach(async () => {
  await world.close();
  rmSync(folder, { recursive: true });
});

const restore = (source: string): string[] => [
  'restore',
  at(source),
  at('new'),
  '--nodes',
  '1=127.0.0.1:1001',
  '--node-id',
  '1',
];

function readersOf(path: string): string[][] {
  if (path.startsWith('node'))
    return [
      ['inspect', at('node')],
      ['recover', at('node'), at('new')],
      ['recover', at('node'), '--new-cluster'],
    ];
  if (path.startsWith('archive'))
    return [
      restore('archive'),
      ['archive', 'verify', at('archive')],
      ['undo', '--prefix', 'a', '--since', '99999', '--archive', at('archive'), '--yes'],
    ];
  return [restore(path), ['import', at(path), '--yes']];
}

/** Returns what is wrong with the refusals of the readers of this file. */
async function findWrongAnswers(
  path: string,
  message: string,
  readers = readersOf(path),
): Promise<string[]> {
  const before = hashFolder(folder, UNCOMPARED);
  const answers = [];
  for (const words of readers) {
    const { exit, out, err } = await world.run(...words);
    answers.push(exit === 2 ? out + err : `${words.join(' ')}: exit code ${exit}`);
  }
  if (path.startsWith('node')) {
    // This is the start of a node. It throws at the first operation that does not read.
    const result = readDirectory(
      at('node'),
      Replica.recover({ clusterId: 'relevo', nodeId: nodeId(1), name: 'ada' }),
    );
    answers.push('code' in result ? result.message : 'the node starts');
  }
  // A failed restore leaves only its mark.
  if (hashFolder(folder, UNCOMPARED) !== before) answers.push('a file was changed');
  // The name of the folder is random, so it can contain any word.
  return answers
    .map((text) => text.replaceAll(folder, ''))
    .filter((text) => !text.includes(message) || /damage|BAD|remove/.test(text));
}

describe.each(FORMATS)('%s', (_name, message, file) => {
  test.each([
    ['node/identity.json', 'identity'],
    ['node/vote.json', 'vote'],
    [`node/${segmentPath(1)}`, 'log'],
    [`node/${SNAPSHOT}`, 'snapshot'],
    // If these three were damaged, recovery would cut, move or delete them.
    [`node/${segmentPath(9_000)}`, 'log'],
    [`node/${snapshotPath(inspectDirectory(join(FIXTURE, 'node'), 0).last)}`, 'snapshot'],
    [`node/${snapshotPath(2)}`, 'snapshot'],
    ['backup.jsonl', 'backup'],
    ['export.txt', 'export'],
    [BASE, 'backup'],
    [CHANGES, 'changes'],
  ])('in %s', async (path, kind) => {
    writeFileSync(at(path), file(kind));
    expect(await findWrongAnswers(path, message)).toEqual([]);
  });

  test('in a log that is followed', async () => {
    writeFileSync(at('node', segmentPath(1)), file('log'));
    expect(await findWrongAnswers('node', message, [['inspect', '--follow', at('node')]])).toEqual(
      [],
    );
  });
});

test('a directory with its snapshots in data/', async () => {
  renameSync(at('node/snapshots'), at('node/data'));
  const readers = [...readersOf('node'), ['inspect', '--follow', at('node')]];
  expect(await findWrongAnswers('node', 'keeps its snapshots in snapshots/', readers)).toEqual([]);
});

test('an intact file of an archive with an unknown line', async () => {
  const [header = '', ...rest] = readFileSync(at(CHANGES), 'utf8').split('\n').slice(0, -2);
  const parts = lineFile(Buffer.from(`${header}\n`), ['{"new":1}', ...rest]);
  writeFileSync(at(CHANGES), Buffer.concat([...parts]));
  const message = 'it is intact, but this release cannot read its format';
  expect(await findWrongAnswers(CHANGES, message)).toEqual([]);
});

describe('a flipped bit in the number of the format is damage', () => {
  test.each([`node/${SNAPSHOT}`, 'backup.jsonl', BASE])('in %s', async (path) => {
    writeFileSync(at(path), readFileSync(at(path), 'utf8').replace('"format":1', '"format":3'));
    const { out, err } = await world.run(...(readersOf(path)[0] ?? []));
    expect(out + err).toMatch(/checksum|is not the header/);
    expect(out + err).not.toContain('newer release');
  });
});

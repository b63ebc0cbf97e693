/** Each reader names a file of another release as such, and changes nothing. `storage-proof flips` tests the opposite case. */
import {
  appendFileSync,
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
import { logIndex, nodeId, term } from '../../core/raft/index.js';
import { encodeEntries } from '../../core/storage/index.js';
import { segmentPath, snapshotPath } from '../../core/storage/paths.js';
import { seal } from '../../core/storage/sealed-line.js';
import { lineFile } from '../../core/storage/snapshot/line-file.js';
import { inspectDirectory } from '../../services/client/cli/files/data-directory.js';
import { readDirectory } from '../../services/client/cli/files/disk-operations.js';
import { TestWorld } from '../../services/client/cli/testing/test-world.js';
import { Replica } from '../../services/node/core/replica.js';
import { FIXTURES, hashFolder } from './fixtures.js';

const FIXTURE = join(FIXTURES, '1.0.0');
const SNAPSHOT = `snapshots/${readdirSync(join(FIXTURE, 'node/snapshots')).sort().at(-1)}`;
const BASE = 'archive/life-relevo-0f1c5e7a-1234567890/00000001-00000000.jsonl';
const CHANGES = 'archive/life-relevo-0f1c5e7a-1234567890/00000001-00000001.jsonl';

/** A development version wrote this line. */
const CRC_32C_HEADER =
  '{"snapshot":{"format":1,"clusterId":"relevo-c4987cc7","index":10,"term":1,"chain":"0629bd71","membership":{"voters":[6787,6788,6789],"learners":[]}},"crc":"6e4fef1f"}\n';

const UNCOMPARED = /lock\.json|unfinished-restore\.txt/;
const NEWER = 'a newer release of Relevo wrote it in format 7';
const HIGHER_LEVEL = 'a newer release of Relevo wrote it at format level 99';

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
  ['a development version', 'a development version', () => `${CRC_32C_HEADER}{}\n`],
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

/** Gives a file a higher level and an unknown line, with correct checksums. */
function raiseLevel(path: string): void {
  const [header = '', first = '', ...rest] = readFileSync(at(path), 'utf8')
    .split('\n')
    .slice(0, -2);
  const lines = [first.replace('"format":2', '"format":99,"source":"new"'), '{"new":1}', ...rest];
  writeFileSync(at(path), Buffer.concat([...lineFile(Buffer.from(`${header}\n`), lines)]));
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

test('a directory of a development version, with its snapshots in data/', async () => {
  renameSync(at('node/snapshots'), at('node/data'));
  const readers = [...readersOf('node'), ['inspect', '--follow', at('node')]];
  expect(await findWrongAnswers('node', 'a development version', readers)).toEqual([]);
});

test('an archive of a development version with our checksum', async () => {
  const header = { format: 1, takenAt: '2026-11-26T19:19:48.265Z', previous: null, revision: 1 };
  writeFileSync(at(BASE), Buffer.concat([...lineFile(seal('backup', header), [])]));
  expect(await findWrongAnswers(BASE, 'a development version')).toEqual([]);
});

describe('a higher format level', () => {
  test.each([
    [`node/${SNAPSHOT}`, HIGHER_LEVEL],
    ['backup.jsonl', HIGHER_LEVEL],
    [BASE, HIGHER_LEVEL],
    [CHANGES, 'it is intact, but this release cannot read its format'],
  ])('in %s', async (path, message) => {
    raiseLevel(path);
    expect(await findWrongAnswers(path, message)).toEqual([]);
  });

  test('in a log with a torn tail', async () => {
    const { last, entries } = inspectDirectory(at('node'), 1);
    const entry = {
      index: logIndex(last + 1),
      term: term(9),
      body: { kind: 'command', text: '"format":{"level":99}' } as const,
    };
    appendFileSync(
      at('node', segmentPath(1)),
      encodeEntries(entries[0]?.chain ?? '', [entry]).bytes,
    );
    appendFileSync(at('node', segmentPath(1)), '{"index":');
    expect(await findWrongAnswers('node', HIGHER_LEVEL)).toEqual([]);
  });
});

describe.each(['"format":1', '"format":2'])('a flipped bit in %s is damage', (text) => {
  test.each([`node/${SNAPSHOT}`, 'backup.jsonl', BASE])('in %s', async (path) => {
    writeFileSync(at(path), readFileSync(at(path), 'utf8').replace(text, '"format":3'));
    const { out, err } = await world.run(...(readersOf(path)[0] ?? []));
    expect(out + err).toMatch(/checksum|is not the header/);
    expect(out + err).not.toContain('newer release');
  });
});

/**
 * Records the fixtures of the release in package.json, with a real node and the real commands. It never replaces any.
 */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { nodeId, term } from '#core/raft/index.js';
import { PROGRAM } from '#core/identity/versions.js';
import { encodeEntries, Storage } from '#core/storage/index.js';
import { segmentPath } from '#core/storage/paths.js';
import { FORMAT } from '#core/storage/sealed-line.js';
import { makeDirectory } from '#services/client/cli/files/disk-operations.js';
import { whileLocked } from '#services/client/cli/files/locked-directory.js';
import { until } from '#tools/cluster/index.js';
import { outputOf, spawnRelevo } from '../../end-to-end/command.js';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { createCluster, FIXTURES, hashFolder, PASSWORD, replayLog } from '../fixtures.js';
import { listLogs, LOGS } from '../recorded-log.js';
import { KEY_TTL_MS, SampleLog } from './sample-log.js';

const target = join(FIXTURES, PROGRAM.release);
if (existsSync(target)) {
  console.error(
    `${target} exists. The fixtures of a release never change; raise the version first.`,
  );
  process.exit(2);
}

const scratch = mkdtempSync(join(tmpdir(), 'relevo-fixtures-'));
const output = join(scratch, 'output');
const cluster = await createCluster(join(scratch, 'cluster'));
const directory = cluster.node('1').dataDirectory;
const environment = { RELEVO_ENDPOINTS: cluster.endpoints.join(), RELEVO_USER: `root:${PASSWORD}` };
const run = (...words: string[]) => spawnRelevo(words, { directory: output, environment });

try {
  mkdirSync(join(output, 'archive'), { recursive: true });
  await whileLocked(directory, writeSampleLog);
  await cluster.startAll();
  await cluster.waitUntilReady();
  await recordArchive();
  await outputOf(run('backup', 'backup.jsonl'));
  writeFileSync(join(output, 'export.txt'), await outputOf(run('export')));
  await until('keys.txt is current', () =>
    readFileSync(join(directory, 'keys.txt'), 'utf8').includes('archived/last'),
  );
  await cluster.stopAll();
  const lock = join(directory, 'lock.json');
  // The name of this machine is private.
  writeFileSync(lock, readFileSync(lock, 'utf8').replace(/"host":"[^"]*"/, '"host":"ada"'));
  cpSync(directory, join(output, 'node'), { recursive: true });
  const store = replayLog(directory);
  writeFileSync(join(output, 'state.jsonl'), `${[...store.lines()].join('\n')}\n`);
  for (const name of listLogs(LOGS)) cpSync(join(LOGS, name), join(output, 'logs', name));
  const buf = ['node_modules/@bufbuild/buf/bin/buf', 'build', '--exclude-source-info'];
  execFileSync(process.execPath, [...buf, '-o', join(output, 'protocol.binpb')], {
    cwd: REPOSITORY,
  });
  cpSync(output, target, { recursive: true });
  console.log('Add this to RELEASES in testing/compatibility/fixtures.test.ts:');
  console.log({ release: PROGRAM.release, sha256: hashFolder(target), stateHash: store.hash() });
} finally {
  await cluster.stopAll();
  rmSync(scratch, { recursive: true });
}

function writeSampleLog(): void {
  const identity = {
    format: FORMAT,
    clusterId: 'relevo-0f1c5e7a',
    nodeId: nodeId(1),
    name: 'ada',
    storeId: '0000000000000ada',
    voters: [nodeId(1)],
    askedToLead: true,
  };
  makeDirectory(directory, Storage.initialise(identity, { term: term(1), votedFor: nodeId(1) }));
  appendFileSync(
    join(directory, segmentPath(1)),
    encodeEntries('00000000', new SampleLog().entries).bytes,
  );
}

async function recordArchive(): Promise<void> {
  const folder = join(output, 'archive');
  const untilArchived = (text: string) =>
    until(`the archive has ${text}`, () =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).some(
        (name) => name.endsWith('.jsonl') && readFileSync(join(folder, name)).includes(text),
      ),
    );
  const archiver = run('archive', 'run', folder, '--archive-interval', '1s');
  try {
    await untilArchived('{"end":');
    await outputOf(run('set', 'archived/expiring', 'held', '--ttl', `${KEY_TTL_MS / 1_000}`));
    await outputOf(run('del', 'app/1/empty'));
    await outputOf(run('user', 'add', 'latecomer', PASSWORD));
    await untilArchived('latecomer');
    await outputOf(run('set', 'archived/last', '\x01\x02\x03'));
    await untilArchived('archived/last');
  } finally {
    archiver.child.kill('SIGINT');
    await archiver;
  }
}

/**
 * `relevo restore` creates the data directory of one node of a new cluster, from a backup, a node's snapshot file or an
 * etcd snapshot. The operator runs it for every node with the same file, so that all nodes start with the same state.
 */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { loadNodeConfig, type NodeConfig } from '../../../../runtime/config/index.js';
import { LOCK_FILES } from '../../../../runtime/lifecycle/index.js';
import type { BackupTables } from '../../../../core/kv/index.js';
import { LineTooLong, restoreDirectory } from '../../../../core/storage/index.js';
import { isArchiveLocation } from '../archive/archive.js';
import { withArchivedBackup } from '../archive/past.js';
import { parseMoment, type Moment } from '../moment.js';
import { BackupReader } from '../backup/backup-reader.js';
import { makeDirectory } from '../files/disk-operations.js';
import { EtcdSnapshotFile } from '../backup/etcd-snapshot-file.js';
import { withPlainFile } from '../backup/plain-file.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { checkSize, listOmissions } from '../backup/restore-checks.js';
import type { Invocation } from '../invocation.js';
import { whileLocked } from '../files/locked-directory.js';
import { Progress } from '../output/progress.js';
import { toArgv, type Options } from '../settings.js';
import type { Command } from '../command.js';

/** Maps the options of this command to the flags of a node, so that the node's own loader checks them. */
const NODE_FLAGS = {
  nodes: '--nodes',
  clusterName: '--cluster-name',
  nodeId: '--node-id',
  name: '--node-name',
  dataDir: '--data-dir',
} as const;

export const restore: Command<[string, string?], Options & { readonly at?: Moment }> = {
  name: 'restore',
  usage: '<file> [directory]',
  summary:
    'create the data directory of a node for a new cluster, from a backup, an archive, a data file of a node, or a snapshot of etcd',
  options(parser) {
    parser
      .option(
        '--at <moment>',
        'the revision or time of an archive; default: the newest',
        parseMoment,
      )
      .option('--node-id <id>', 'id of the node (NODE_ID)')
      .option('--nodes <list>', 'nodes of the new cluster (NODES)')
      .option('--cluster-name <name>', 'name of the new cluster (CLUSTER_NAME)')
      .option('--name <name>', 'name of the node (NODE_NAME)')
      .option(
        '--data-dir <path>',
        'the directory to create, instead of the second argument (DATA_DIR)',
      )
      .option(
        '--keep-revisions',
        'keep the revisions and the history of an etcd snapshot; use it only if the old cluster accepted no writes after the snapshot',
      )
      .option('--skip-hash-check', "accept etcd's file member/snap/db, which has no checksum");
  },
  async run(invocation, [file, directory], options) {
    const argv = [
      // These flags only satisfy the validation of a node's network settings. This command opens no port.
      '--plaintext=all',
      '--host=0.0.0.0',
      ...toArgv(options, NODE_FLAGS),
      ...(directory === undefined ? [] : [`--data-dir=${directory}`]),
    ];
    const config = loadNodeConfig(argv, invocation.cli.environment, invocation.cli.directory);
    requireEmpty(config.dataDirectory);
    const isArchive = isArchiveLocation(file);
    if (!isArchive && options.at !== undefined)
      throw new UsageError(`--at needs an archive, but ${file} is neither a folder nor in S3`);
    if (isArchive && options['keepRevisions'] === true)
      throw new UsageError('--keep-revisions needs a file of `etcdctl snapshot save`');
    const use = (path: string) => restoreFile(invocation, path, config, options);
    const result = await (isArchive
      ? withArchivedBackup(invocation, file, options.at ?? Infinity, use)
      : withPlainFile(invocation, file, use));
    printResult(invocation, config, result);
    if (options.at instanceof Date)
      invocation.print.note(`For the other nodes, write --at ${options.at.toISOString()}`);
    return ExitCode.ok;
  },
};

interface RestoreResult extends BackupTables {
  readonly clusterId: string;
  readonly keys: number;
  readonly revision: number;
  readonly keepsRevisions: boolean;
}

async function restoreFile(
  invocation: Invocation,
  file: string,
  config: NodeConfig,
  options: Options,
): Promise<RestoreResult> {
  // This is null if the file is in Relevo's own format.
  const etcdSnapshot = EtcdSnapshotFile.open(file, new Progress(invocation));
  if (etcdSnapshot === null) return restoreBackup(invocation, file, config, options);
  try {
    return await restoreEtcdSnapshot(invocation, etcdSnapshot, config, options);
  } finally {
    etcdSnapshot.close();
  }
}

async function restoreBackup(
  invocation: Invocation,
  file: string,
  config: NodeConfig,
  options: Options,
): Promise<RestoreResult> {
  const source = new BackupReader(file, new Progress(invocation));
  const { head } = source.check();
  if (options['keepRevisions'] === true) {
    throw new UsageError(
      `--keep-revisions needs the history, which a restore of ${file} does not have; use a file of \`etcdctl snapshot save\``,
    );
  }
  checkSize({ ...head, historyMemory: 0 }, config, invocation.print);
  const clusterId = await writeDataDirectory(config, () => source.lines(head));
  return { ...head, clusterId, keepsRevisions: false };
}

async function restoreEtcdSnapshot(
  invocation: Invocation,
  etcdSnapshot: EtcdSnapshotFile,
  config: NodeConfig,
  options: Options,
): Promise<RestoreResult> {
  const keepsRevisions = options['keepRevisions'] === true;
  const state = etcdSnapshot.check(options['skipHashCheck'] === true);
  const historyMemory = keepsRevisions ? state.counts.historyMemory : 0;
  checkSize({ ...state.counts, historyMemory }, config, invocation.print);
  const clusterId = await writeDataDirectory(config, () =>
    etcdSnapshot.lines(state, keepsRevisions),
  );
  for (const note of listOmissions(state, keepsRevisions, config)) invocation.print.note(note);
  const { revision, leases, auth, counts } = state;
  return { clusterId, keys: counts.keys, revision, leases, auth, keepsRevisions };
}

function printResult({ print }: Invocation, config: NodeConfig, result: RestoreResult): void {
  const { clusterId, keys, revision, keepsRevisions } = result;
  const directory = config.dataDirectory;
  const leases = result.leases.size;
  const users = result.auth.tables.users.size;
  if (print.isJson) {
    print.json({ directory, clusterId, keys, revision, leases, users, keepsRevisions });
    return;
  }
  print.line(
    `${directory}: created for ${config.name} (node ${config.nodeId}) of cluster ${clusterId}, with ` +
      `${keys} keys of revision ${revision}; ${keepsRevisions ? 'the revisions continue from there' : 'new revisions will be much higher'}`,
  );
  if (leases + users > 0) {
    print.line(
      `it has ${leases} leases and ${users} users; authentication is ${result.auth.enabled ? 'on' : 'off'}`,
    );
  }
  print.line(
    'run the same command with the same file for each other node, on its host. Then start all nodes',
  );
}

/**
 * Derives the cluster id from the data, because Raft cannot tell two restored states apart: both are "entry 1 of term
 * 1". So nodes refuse each other if they were restored from different backups, or if one belongs to the old cluster.
 */
function deriveClusterId({ clusterName, clusterId }: NodeConfig, lines: Iterable<string>): string {
  const hash = createHash('sha256').update(clusterId);
  for (const line of lines) hash.update(line);
  return `${clusterName}-${hash.digest('hex').slice(0, 8)}`;
}

/** Leaves out lost+found, which a new file system has at its root. */
const listEntries = (directory: string): string[] =>
  readdirSync(directory).filter((name) => name !== 'lost+found');

/** Accepts a missing directory, and one that has only lock files. */
function requireEmpty(directory: string): void {
  if (!existsSync(directory)) return;
  if (listEntries(directory).every((name) => LOCK_FILES.test(name))) return;
  throw new UsageError(
    `${directory} is not empty; choose another with --data-dir, or move its files away`,
  );
}

/** Writes the data directory, and returns the id of the new cluster. After a failure it removes what it has written. */
async function writeDataDirectory(
  config: NodeConfig,
  lines: () => Iterable<string>,
): Promise<string> {
  const clusterId = deriveClusterId(config, lines());
  const { nodeId, name, nodes, dataDirectory } = config;
  const identity = { clusterId, nodeId, name, storeId: randomBytes(8).toString('hex') };
  const voters = nodes.map(({ id }) => id);
  const createsDirectory = !existsSync(dataDirectory);
  await whileLocked(dataDirectory, () => {
    // Another process may have written files between the first check and the lock.
    requireEmpty(dataDirectory);
    try {
      makeDirectory(dataDirectory, restoreDirectory(identity, voters, lines()));
    } catch (error) {
      // The parent directories stay, because the restore of another node may use them.
      for (const entry of createsDirectory ? ['.'] : listEntries(dataDirectory)) {
        rmSync(join(dataDirectory, entry), { recursive: true, force: true });
      }
      throw error instanceof LineTooLong ? new UsageError(error.message) : error;
    }
  });
  return clusterId;
}

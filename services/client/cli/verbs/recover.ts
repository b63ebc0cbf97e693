import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { DIRECTORY_MODE } from '../../../../runtime/config/index.js';
import type { Command } from 'commander';
import { clusterNameOf } from '../../../../core/call/cluster-id.js';
import { restoredHead, tableLines } from '../../../../core/kv/index.js';
import { restoreDirectory } from '../../../../core/storage/index.js';
import {
  DirectoryHeld,
  lockDirectory,
  type DirectoryLock,
} from '../../../../runtime/lifecycle/index.js';
import { BackupFile, BackupWriter } from '../backup-output.js';
import type { Invocation } from '../invocation.js';
import { copyOwner, makeDirectory, syncDirectory } from '../directory.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { Progress } from '../progress.js';
import { survivorIn, type Survivor } from '../survivor.js';
import { optional, refuseExisting, required, type Verb } from '../verb.js';

export const recover: Verb = {
  name: 'recover',
  usage: '<directory> [file]',
  summary:
    'if a majority of the nodes is lost: show the data of a surviving node, make a new cluster from it, or write a backup',
  completes: 'none',
  options(command: Command) {
    command
      .option('--new-cluster', 'turn this node into a new cluster with one member')
      .option('--force', 'replace the file if it exists');
  },
  async run(invocation, args, options) {
    const directory = required(args, 0);
    const file = optional(args, 1);
    if (file !== undefined) refuseExisting(file, options);
    const survivor = survivorIn(directory, new Progress(invocation));
    if (file !== undefined) write(survivor, file);
    tell(invocation, directory, survivor);
    if (options['newCluster'] === true) await renew(invocation, resolve(directory), survivor);
    else advise(invocation, directory, file);
    return ExitCode.ok;
  },
};

function write(survivor: Survivor, file: string): void {
  const output = new BackupFile(file);
  const writer = new BackupWriter(output, survivor.identity.clusterId);
  try {
    writer.begin(survivor.revision, survivor.keys);
    writer.addLines(survivor.keyLines());
    writer.addTables(survivor);
    writer.end();
  } catch (error) {
    output.abandon();
    throw error;
  }
}

/** The old directory stays beside the new one. */
async function renew(invocation: Invocation, directory: string, survivor: Survivor): Promise<void> {
  const { identity, revision } = survivor;
  const clusterId = `${clusterNameOf(identity.clusterId)}-${randomBytes(4).toString('hex')}`;
  const storeId = randomBytes(8).toString('hex');
  const whose = { clusterId, nodeId: identity.nodeId, name: identity.name, storeId };
  const [made, kept] = [`${directory}.new`, `${directory}.before-recovery`];
  if (existsSync(kept)) throw new UsageError(`${kept} already exists; move it away`);
  rmSync(made, { recursive: true, force: true });
  mkdirSync(made, DIRECTORY_MODE);
  await whileLocked(directory, async (lock) => {
    // Leaves a released lock. Without one, the node would wait ten seconds before it takes the directory.
    await whileLocked(made, () => {
      makeDirectory(made, restoreDirectory(whose, [identity.nodeId], newLines(survivor)));
    });
    await lock.sure();
  });
  // With sudo, the user of the service could otherwise not open it.
  copyOwner(directory, made);
  renameSync(directory, kept);
  renameSync(made, directory);
  syncDirectory(dirname(directory));
  const { print, cli } = invocation;
  if (print.isJson) return;
  print.line(
    `${directory}: now the only member of the new cluster ${clusterId}, with the keys of revision ${revision}. The ` +
      `old directory is ${kept}`,
  );
  print.line(
    `start this node, and restart the proxies. Writes work at once. Then add the other nodes, with empty disks: ` +
      `${cli.command} member add NAME HOST`,
  );
}

async function whileLocked(
  directory: string,
  work: (lock: DirectoryLock) => Promise<void> | void,
): Promise<void> {
  let lock: DirectoryLock;
  try {
    lock = await lockDirectory(directory);
  } catch (error) {
    if (error instanceof DirectoryHeld) throw new UsageError(error.message);
    throw error;
  }
  try {
    await work(lock);
  } finally {
    await lock.release();
  }
}

function* newLines(survivor: Survivor): Iterable<string> {
  const { identity, inspection } = survivor;
  const members = inspection.snapshots.flatMap(({ membership }) =>
    membership === null ? [] : [...membership.voters, ...membership.learners],
  );
  const highestMember = Math.max(identity.nodeId, ...identity.voters, ...members);
  yield restoredHead(survivor.revision, survivor.keys, survivor, highestMember);
  yield* survivor.keyLines();
  yield* tableLines(survivor);
}

function tell({ print }: Invocation, directory: string, survivor: Survivor): void {
  const { inspection, keys, revision, last, lastTerm } = survivor;
  const { committed, bad, base } = inspection;
  const beyond = Math.max(0, last - Math.max(committed, base));
  const facts = { keys, revision, last, lastTerm, beyond };
  if (print.isJson) {
    const damage = bad === null ? null : `${bad.path}, line ${bad.line}: ${bad.why}`;
    print.json({ directory, ...facts, damage });
    return;
  }
  print.line(`${directory}: ${facts.keys} keys at revision ${facts.revision}`);
  print.line(`  its log ends with entry ${last} of term ${lastTerm}`);
  if (beyond > 0) {
    print.line(
      `  ${beyond} entries at its end are not known to be committed. They are included, because they may have been acknowledged`,
    );
  }
  if (bad !== null) {
    print.line(`  it ends early: ${bad.path}, line ${bad.line}: ${bad.why}`);
  }
  print.line(
    '  writes that never reached this node are missing. If several directories are left, use the one whose log ends with the ' +
      'highest term. If the terms are equal, use the longest log',
  );
}

function advise({ print, cli }: Invocation, directory: string, file: string | undefined): void {
  if (print.isJson) return;
  print.line(
    file === undefined
      ? `nothing was changed. To make a new cluster from it: ${cli.command} recover ${directory} --new-cluster`
      : `${file}: written. To create the nodes of a new cluster from it: ${cli.command} restore ${file}`,
  );
}

/** `backup`, and the state of the archive. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { parse } from 'dotenv';
import { shellQuote } from '#core/text/shell-quote.js';
import { AtomicFile } from '#runtime/lifecycle/atomic-file.js';
import type { Cluster } from './cluster.js';
import { ARCHIVER_HOST, FILES } from './plan.js';
import { requireRoot } from './queries.js';
import { COMMAND, Failure, until } from './terminal.js';

/**
 * Saves all keys, leases and users on this machine. The file appears only when it is complete.
 * `file` is an absolute path.
 */
export async function backup(cluster: Cluster, file: string): Promise<void> {
  cluster.requireFinished();
  if (existsSync(file)) throw new Failure(`${file} exists already. Choose another name.`);
  if (file.startsWith(cluster.folder + sep))
    throw new Failure(`\`down\` deletes ${cluster.folder}. Choose another folder.`);
  await cluster.skipUnreachable();
  await requireRoot(cluster);
  const output = new AtomicFile(file, { replaces: false });
  try {
    const ssh = cluster.spawn(cluster.client, 'relevo backup -', ['ignore', 'pipe', 'inherit']);
    const ended = once(ssh, 'close');
    for await (const chunk of ssh.stdout ?? []) output.write(chunk as Buffer);
    if ((await ended)[0] !== 0)
      throw new Failure(`The backup has failed, so ${file} was not written.`);
    output.commit();
  } finally {
    // This removes an unfinished file, and does nothing after `commit`.
    output.abandon();
  }
  console.log(
    `Saved ${file}. After \`down\`, this makes a new cluster from it: ${COMMAND} up --restore ${shellQuote(file)}\n` +
      `It lacks later writes. For a move that loses none, make the backup after: ${COMMAND} client read-only on`,
  );
}

/** Tells whether the archiver keeps up. If it does not, the text has the end of its log, and the remedy. */
export async function checkArchive(
  cluster: Cluster,
): Promise<{ readonly works: boolean; readonly text: string }> {
  const { folder, plan } = cluster;
  const host = plan.hosts.find(({ name }) => name === ARCHIVER_HOST);
  if (host === undefined || !cluster.isRunning(host))
    return {
      works: false,
      text: `The archive ${plan.archive} has stopped, because ${ARCHIVER_HOST} does not run.`,
    };
  const [service, log, doctor] = await Promise.all([
    cluster.run(ARCHIVER_HOST, 'systemctl is-active relevo-archive'),
    cluster.run(
      ARCHIVER_HOST,
      'sudo journalctl _SYSTEMD_UNIT=relevo-archive.service -q -o cat -n 1',
    ),
    cluster.run(ARCHIVER_HOST, 'relevo doctor --as client -o json'),
  ]);
  const findings = JSON.parse(doctor.out || '[]') as {
    what: string;
    grade: string;
    seen: string;
  }[];
  const { grade = 'bad', seen = '' } = findings.find(({ what }) => what === 'archive') ?? {};
  // `doctor` trusts the last report for a quarter of an hour, so a new failure shows only on the archiver's host.
  const isFailing = service.status !== 0 || log.out.includes('(next attempt in');
  const file =
    plan.archiveEnv !== undefined && existsSync(plan.archiveEnv)
      ? plan.archiveEnv
      : join(folder, FILES.archiveEnv);
  const expiry = describeExpiry(file);
  if (!isFailing && grade !== 'bad' && seen.startsWith('it was up to date'))
    return { works: true, text: `The archive ${plan.archive} works: ${seen}.${expiry}` };
  const text =
    `The archive ${plan.archive} has stopped. The archiver is ${service.out.trim()}, and its log ends with:\n  ${log.out.trim()}\n` +
    `Check the keys in ${file}. If the cluster has users, add the line RELEVO_USER=root:PASSWORD. Then run: ${COMMAND} up${expiry}`;
  return { works: false, text };
}

/** Returns a further line if the keys in this file belong to a session, and otherwise ''. */
export function describeExpiry(file: string): string {
  if (!existsSync(file) || !parse(readFileSync(file))['AWS_SESSION_TOKEN']) return '';
  return (
    `\nThe keys in ${file} are temporary, and the archive stops when they end, as at the end of a Learner Lab. ` +
    `After each new session, write its keys and its AWS_SESSION_TOKEN there, and run: ${COMMAND} up`
  );
}

/** Starts the archiver if it does not run. Rejects with a `Failure` unless the archive soon works. */
export async function waitForArchive(cluster: Cluster): Promise<void> {
  console.log('Waiting for the archive ...');
  // An archiver reports at its start, and then only once in each interval. A restarted proxy has no report yet.
  let archive = await checkArchive(cluster);
  if (!archive.works) {
    await cluster.runOrThrow(ARCHIVER_HOST, 'sudo systemctl restart relevo-archive');
    await until(
      2,
      () => archive.text,
      async () => (archive = await checkArchive(cluster)).works,
    );
  }
  console.log(archive.text);
}

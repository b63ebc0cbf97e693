/** Checks of what the nodes contain after the run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { waitForEqualFiles } from '#tools/cluster/index.js';
import { LAST_KEY } from '../systems/relevo.js';
import { CommittedLog } from './committed-log.js';
import { finalKeys, type Evidence } from './evidence.js';
import { mergeCalls } from './merged-history.js';
import { verifyRun } from './verdict.js';

const EQUAL_MS_MAX = 90_000;

export function differentReplicas(evidence: Pick<Evidence, 'replicas'>): string[] {
  const first = finalKeys(evidence);
  return evidence.replicas.slice(1).flatMap(({ name, keys }) => {
    if (keys.size !== first.size)
      return [`${name} has ${keys.size} keys, the first node ${first.size}`];
    const different = [...first].filter(
      ([key, status]) => !isDeepStrictEqual(keys.get(key), status),
    );
    return different.map(([key]) => `${key} differs between ${name} and the first node`);
  });
}

/** Every key was written by a caller, and a key that was written once has the value of that write. */
export function otherKeys(evidence: Pick<Evidence, 'calls' | 'replicas'>): string[] {
  const writes = evidence.calls.filter(({ action }) => action.kind !== 'get');
  const subjects = new Set([LAST_KEY, ...writes.map(({ action }) => action.subject)]);
  return [...finalKeys(evidence)].flatMap(([key, { value }]) => {
    // The keys of a pair are its subject, a slash and a letter.
    if (!subjects.has(key.replace(/\/.$/, ''))) return [`no caller wrote ${key}`];
    return key.startsWith('once-') && key !== `once-${value}`
      ? [`${key} has the value ${value}`]
      : [];
  });
}

/**
 * The snapshots of all nodes are equal byte for byte. From there, the checksums lead back through the committed log,
 * with which every call is compared (`verdict.ts`). This includes the checks `linearizable`, `exactly-once`
 * and `revisions`. It needs 'disk', and a short QUIET_SNAPSHOT.
 */
export async function compareWithCommittedLog(evidence: Evidence): Promise<readonly string[]> {
  const { cluster, hardware } = evidence.system;
  const files = await waitForEqualFiles(cluster.nodes, [LAST_KEY], EQUAL_MS_MAX);
  if (files.equal === null) return [`the snapshots are not equal: ${files.found}`];
  const { equal } = files;
  const file = join(cluster.nodes[0]?.dataDirectory ?? '', equal.path);
  const [header = ''] = readFileSync(file, 'utf8').split('\n', 1);
  const { snapshot } = JSON.parse(header) as { snapshot: { index: number; chain: string } };
  hardware.archiveLogs();
  const log = new CommittedLog();
  for (const { archive } of hardware.disks.values()) log.addFolder(archive.directory);
  const entries = log.entries(snapshot.index, snapshot.chain);
  const verdict = verifyRun(mergeCalls(evidence.calls), entries, finalKeys(evidence));
  const { violations, checked, undecidedKeys, unknown } = verdict;
  console.error(
    `${checked} calls checked against ${entries.length} entries; of the writes with unknown outcome, ` +
      `${unknown.committed} may be in the log and ${unknown.gone} are not; the snapshots have the sha256 ${equal.sha256}`,
  );
  return undecidedKeys > 0
    ? [...violations, `the search gave up for ${undecidedKeys} keys`]
    : violations;
}

/** Reads the files for a fork: a simulated cluster that continues from the state of the real one. */
import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { t } from '../texts/translations.js';
import type { DataFile, ForkedNode, Source } from './source.js';

/** For each node. The browser holds the files of all nodes several times, and replays their logs. */
const MIB_MAX = 32;
const ATTEMPTS_MAX = 5;

type Files = Pick<Source, 'files' | 'readFile'>;

/** Reads each file to its end, or rejects. Only a silent node gets no files, because nobody can read them. */
export function readNodesForFork(
  source: Files,
  { members }: ClusterStatus,
): Promise<readonly ForkedNode[]> {
  return Promise.all(
    members.map(async (member): Promise<ForkedNode> => {
      const { node, name, status, state } = member;
      const files = state === 'silent' ? [] : await readDirectory(source, member);
      if (state !== 'up') return { node, name, files, down: true };
      return { node, name, files, wasLeader: status?.role === 'leader' && files.length > 0 };
    }),
  );
}

/** Retries after an error, because a snapshot may have just replaced some of the listed files. */
async function readDirectory(
  source: Files,
  { node, name }: MemberStatus,
): Promise<ForkedNode['files']> {
  for (let attempt = 1; ; attempt += 1) {
    const needed = (await source.files(node)).filter(isNeededForRecovery);
    if (needed.reduce((sum, { bytes }) => sum + bytes, 0) > MIB_MAX * 2 ** 20)
      throw new Error(t('the files of {name} have more than {size} MiB', { name, size: MIB_MAX }));
    try {
      return await Promise.all(
        needed.map(async ({ path }) => ({ path, text: await readWhole(source, node, path) })),
      );
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

async function readWhole(source: Files, node: number, path: string): Promise<string> {
  const first = await source.readFile(node, path, { from: 0 });
  let { text, end } = first;
  // A log may grow faster than it is read, so its first size counts.
  while (end < first.bytes) {
    const part = await source.readFile(node, path, { from: end });
    if (part.start !== end) throw new Error(t('{path} has changed while it was read', { path }));
    text += part.text;
    ({ end } = part);
  }
  return text;
}

function isNeededForRecovery({ path }: DataFile): boolean {
  return /^(identity\.json|vote\.json|log\/[^/]+|snapshots\/\d+\.jsonl)$/.test(path);
}

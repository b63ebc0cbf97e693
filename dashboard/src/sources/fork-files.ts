/** Reads the files for a fork: a simulated cluster that continues from the state of the real one. */
import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { SCRIPT_LIMITS } from '#simulator/playground/index.js';
import { t } from '../texts/translations.js';
import type { DataFile, ForkedNode, Source } from './source.js';

const ATTEMPTS_MAX = 5;
const MIB = 2 ** 20;

type Files = Pick<Source, 'files' | 'readFile'>;

/** Reads each file to its end, or rejects. Only a silent node gets no files, because nobody can read them. */
export async function readNodesForFork(
  source: Files,
  { members }: ClusterStatus,
): Promise<readonly ForkedNode[]> {
  const list = async ({ node, state }: MemberStatus): Promise<readonly DataFile[]> =>
    state === 'silent' ? [] : (await source.files(node)).filter(isNeededForRecovery);
  const read = async (
    { node, name, status, state }: MemberStatus,
    needed: readonly DataFile[],
  ): Promise<ForkedNode> => {
    const files = await Promise.all(
      needed.map(async ({ path }) => ({ path, text: await readWhole(source, node, path) })),
    );
    if (state !== 'up') return { node, name, files, down: true };
    return { node, name, files, wasLeader: status?.role === 'leader' && files.length > 0 };
  };

  for (let attempt = 1; ; attempt += 1) {
    const lists = await Promise.all(members.map(list));
    checkSize(lists.flat().map(({ bytes }) => bytes));
    try {
      const nodes = await Promise.all(members.map((member, at) => read(member, lists[at] ?? [])));
      // The files may have grown since they were listed.
      checkSize(nodes.flatMap(({ files }) => files.map(({ text }) => text.length)));
      return nodes;
    } catch (error) {
      // A snapshot may have just replaced some of the listed files.
      if (attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

function checkSize(sizes: readonly number[]): void {
  const bytes = sizes.reduce((sum, each) => sum + each, 0);
  if (bytes <= SCRIPT_LIMITS.filesMax) return;
  const values = { size: Math.ceil(bytes / MIB), limit: SCRIPT_LIMITS.filesMax / MIB };
  throw new Error(
    t('the nodes have {size} MiB of files together, and the playground takes {limit} MiB', values),
  );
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

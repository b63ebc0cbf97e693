/** What each node has: the revisions of its keys, and its files. etcd's API does not show these. */
import { computed } from '@preact/signals';
import { useMemo, useState } from 'preact/hooks';
import { shortKeyText, visibleText } from '../../data/bytes.js';
import { linesOf } from '../../data/value-format.js';
import type { ReplicaKeys, ShownFile } from '../../sources/source.js';
import { showKey } from '../../state/data.js';
import { frames, names, source } from '../../state/store.js';
import { usePolled } from '../hooks.js';
import { bytesText } from '../labels.js';
import { LongList } from '../long-list.js';
import { t } from '../translations.js';
import { Guarded } from './login.js';

/** A text, so that the views are not drawn again with each frame. */
const nodesText = computed(() => JSON.stringify([...names.value]));
const nodesNow = () => JSON.parse(nodesText.value) as readonly (readonly [number, string])[];

export function Replicas() {
  const [prefix, setPrefix] = useState('');
  const nodes = nodesNow();
  const isUp = (node: number) =>
    frames
      .peek()
      .at(-1)
      ?.status.members.some((each) => each.node === node && each.state === 'up');
  const read = (node: number) =>
    isUp(node) ? (source.value?.keys(node, prefix).catch(() => null) ?? null) : null;
  const { value: replicas } = usePolled<readonly (ReplicaKeys | null)[]>(
    () => Promise.all(nodes.map(async ([node]) => read(node))),
    [prefix, nodesText.value],
  );
  if (replicas === undefined) return <p class="empty">{t('loading …')}</p>;
  const answered = replicas.filter((each) => each !== null);
  // A node whose list was cut says nothing about later keys.
  const ends = answered.flatMap(({ count, pairs }) =>
    count > pairs.length ? (pairs.at(-1)?.key ?? []) : [],
  );
  const keys = [...new Set(answered.flatMap(({ pairs }) => pairs.map(({ key }) => key)))]
    .filter((key) => ends.every((end) => key <= end))
    .sort();
  const revisionIn = (replica: ReplicaKeys, key: string) =>
    replica.pairs.find((pair) => pair.key === key)?.modRevision;
  const all = Math.max(0, ...answered.map(({ count }) => count));
  return (
    <section class="card" aria-label={t('Replicas')}>
      <div class="toolbar">
        <input
          type="search"
          aria-label={t('prefix')}
          placeholder={t('prefix')}
          value={prefix}
          onInput={(event) => setPrefix(event.currentTarget.value)}
        />
      </div>
      <p class="summary">
        {t(
          'The revision of each key on each node, for {shown} of {all} keys. Differences are marked.',
          { shown: keys.length, all },
        )}
      </p>
      <div class="scroll" tabIndex={0} role="region" aria-label={t('keys by node')}>
        <table class="replicas">
          <thead>
            <tr>
              <th scope="col">{t('key')}</th>
              {nodes.map(([node, name]) => (
                <th key={node} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {keys.map((key) => (
              <tr
                key={key}
                class={
                  new Set(answered.map((each) => revisionIn(each, key))).size > 1 ? 'differs' : ''
                }
              >
                <th scope="row">
                  <button type="button" class="text mono" onClick={() => showKey(key)}>
                    <bdi>{shortKeyText(key)}</bdi>
                  </button>
                </th>
                {replicas.map((each, at) => (
                  <td key={at}>{each === null ? '?' : (revisionIn(each, key) ?? '–')}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

interface Shown {
  readonly files: readonly ShownFile[];
  readonly path: string;
  readonly text: string;
}

export function Files() {
  const nodes = nodesNow();
  const [[chosenNode, chosenPath], choose] = useState<readonly [number, string]>([0, '']);
  const node = chosenNode || (nodes[0]?.[0] ?? 0);
  const { value: shown, error } = usePolled<Shown>(
    () => readFiles(node, chosenPath),
    [node, chosenPath],
    2_000,
  );
  const lines = useMemo(() => linesOf(shown?.text ?? ''), [shown?.text]);
  return (
    <Guarded error={error}>
      <section class="card" aria-label={t('Files')}>
        <div class="toolbar">
          <select
            aria-label={t('node')}
            value={node}
            onChange={(event) => choose([Number(event.currentTarget.value), chosenPath])}
          >
            {nodes.map(([id, name]) => (
              <option key={id} value={id}>
                {name}
              </option>
            ))}
          </select>
          <select
            aria-label={t('file')}
            value={shown?.path}
            onChange={(event) => choose([node, event.currentTarget.value])}
          >
            {shown?.files.map(({ path, bytes }) => (
              <option key={path} value={path}>{`${path} (${bytesText(bytes)})`}</option>
            ))}
          </select>
        </div>
        <LongList class="code" count={lines.length} rowHeight={19} label={t('contents')}>
          {(at) => visibleText(lines[at] ?? '')}
        </LongList>
      </section>
    </Guarded>
  );
}

async function readFiles(node: number, wanted: string): Promise<Shown> {
  const from = source.value;
  if (from === null || node === 0) return { files: [], path: '', text: '' };
  const files = await from.files(node);
  // Simulated nodes have no keys.txt.
  const file =
    files.find(({ path }) => path === wanted) ??
    files.find(({ path }) => path === 'keys.txt') ??
    files.findLast(({ path }) => path.startsWith('log/'));
  return { files, path: file?.path ?? '', text: file ? await from.readFile(node, file.path) : '' };
}

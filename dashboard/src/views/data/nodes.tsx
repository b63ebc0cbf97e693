/**
 * The two tabs of the data browser that look at single nodes, which etcd's API cannot do. Replicas compares the
 * revision of each key on all nodes, and Files shows the text files of a data directory.
 */
import { computed } from '@preact/signals';
import { useMemo, useState } from 'preact/hooks';
import { escapeInvisible, formatShortKey } from '../../data/bytes.js';
import { splitLines } from '../../data/value-format.js';
import { NO_NODE, type DataFile, type ReplicaKeys } from '../../sources/source.js';
import { hidesLiveValues, live, showKey } from '../../state/data.js';
import { frames, names, source } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatBytes, formatKeyCount } from '../formats.js';
import { usePolled } from '../widgets/hooks.js';
import { LongList } from '../widgets/long-list.js';
import { ValuesSwitch } from './key-row.js';
import { LoginGate } from './login.js';
import { LINE_HEIGHT } from './value.js';

const FILES_REFRESH_MS = 2_000;

/** The ids and names as JSON. A string is compared by value, so the tabs are not drawn again with each frame. */
const nodesJson = computed(() => JSON.stringify([...names.value]));
const listNodes = () => JSON.parse(nodesJson.value) as readonly (readonly [number, string])[];

export function Replicas() {
  const [prefix, setPrefix] = useState('');
  const nodes = listNodes();
  const isUp = (node: number) =>
    frames
      .peek()
      .at(-1)
      ?.status.members.some((each) => each.node === node && each.state === 'up');
  const readKeysOrNull = (node: number) =>
    isUp(node) ? (source.value?.keys(node, prefix).catch(() => null) ?? null) : null;
  const { value: replicas } = usePolled<readonly (ReplicaKeys | null)[]>(
    () => Promise.all(nodes.map(async ([node]) => readKeysOrNull(node))),
    [prefix, nodesJson.value],
  );
  if (replicas === undefined) return <p class="empty">{t('loading …')}</p>;
  const answered = replicas.filter((each) => each !== null);
  // A node's list may be truncated. The table ends there, because later keys would wrongly appear to be missing.
  const truncatedAt = answered.flatMap(({ count, pairs }) =>
    count > pairs.length ? (pairs.at(-1)?.key ?? []) : [],
  );
  const keys = [...new Set(answered.flatMap(({ pairs }) => pairs.map(({ key }) => key)))]
    .filter((key) => truncatedAt.every((end) => key <= end))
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
          'The revision of each key on each node, for {shown} of {keys}. Differences are marked.',
          { shown: keys.length, keys: formatKeyCount(all) },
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
                    <bdi>{formatShortKey(key)}</bdi>
                  </button>
                </th>
                {replicas.map((each, index) => (
                  <td key={index}>{each === null ? '?' : (revisionIn(each, key) ?? '–')}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

interface FileListing {
  readonly files: readonly DataFile[];
  readonly path: string;
  readonly text: string;
}

export function Files() {
  const nodes = listNodes();
  const [[chosenNode, chosenPath], choose] = useState<readonly [number, string]>([NO_NODE, '']);
  const node = chosenNode || (nodes[0]?.[0] ?? NO_NODE);
  const { value: listing, error } = usePolled<FileListing>(
    () => readFiles(node, chosenPath),
    [node, chosenPath],
    FILES_REFRESH_MS,
  );
  const lines = useMemo(() => splitLines(listing?.text ?? ''), [listing?.text]);
  return (
    <LoginGate error={error}>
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
            value={listing?.path}
            onChange={(event) => choose([node, event.currentTarget.value])}
          >
            {listing?.files.map(({ path, bytes }) => (
              <option key={path} value={path}>{`${path} (${formatBytes(bytes)})`}</option>
            ))}
          </select>
          {live.value && <ValuesSwitch />}
        </div>
        {hidesLiveValues.value ? (
          <p class="empty">{t('Files contain values, and values are hidden.')}</p>
        ) : (
          <LongList class="code" count={lines.length} rowHeight={LINE_HEIGHT} label={t('contents')}>
            {(index) => escapeInvisible(lines[index] ?? '')}
          </LongList>
        )}
      </section>
    </LoginGate>
  );
}

async function readFiles(node: number, chosenPath: string): Promise<FileListing> {
  const from = source.value;
  if (from === null || node === NO_NODE) return { files: [], path: '', text: '' };
  const files = await from.files(node);
  // The default is keys.txt. Simulated nodes have none, so fall back to the newest log file.
  const file =
    files.find(({ path }) => path === chosenPath) ??
    files.find(({ path }) => path === 'keys.txt') ??
    files.findLast(({ path }) => path.startsWith('log/'));
  return { files, path: file?.path ?? '', text: file ? await from.readFile(node, file.path) : '' };
}

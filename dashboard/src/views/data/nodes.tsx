/** The tab Replicas of the data browser. It compares the revision of each key on all nodes, which etcd's API cannot. */
import { computed } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import { formatShortKey, type Bytes } from '../../data/bytes.js';
import { compareReplicas, type Comparison } from '../../data/replicas.js';
import { showKey } from '../../state/data.js';
import { useReading } from '../../state/reading.js';
import { frames, isDisconnected, names, source } from '../../state/store.js';
import { keptForViewer } from '../../state/viewer.js';
import { t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { Icon } from '../widgets/icon.js';
import { Shown } from './shown.js';

/** The ids and names as JSON. A string is compared by value, so the tabs are not drawn again with each frame. */
const nodesJson = computed(() => JSON.stringify([...names.value]));
export const listNodes = () =>
  JSON.parse(nodesJson.value) as readonly (readonly [number, string])[];

interface Page {
  readonly from: Bytes;
  /** The number of keys on the earlier pages. */
  readonly skipped: number;
}

/** The search for the next difference. It continues after the key that it has found last. */
interface Search {
  readonly state: 'idle' | 'seeking' | 'ended';
  readonly found: Bytes | null;
}

const FIRST_PAGE: Page = { from: '', skipped: 0 };

const typedPrefix = keptForViewer('');

export function Replicas() {
  const prefix = typedPrefix.value;
  return (
    <section class="card" aria-label={t('Replicas')}>
      <div class="toolbar">
        <input
          type="search"
          aria-label={t('prefix')}
          placeholder={t('prefix')}
          value={prefix}
          onInput={(event) => (typedPrefix.value = event.currentTarget.value)}
        />
      </div>
      {listNodes().length === 0 ? (
        <p class="empty">{t('loading …')}</p>
      ) : (
        <ReplicaPages key={prefix} prefix={prefix} />
      )}
    </section>
  );
}

function ReplicaPages({ prefix }: { prefix: string }) {
  const [pages, setPages] = useState<readonly Page[]>([]);
  const { from, skipped } = pages.at(-1) ?? FIRST_PAGE;
  const reading = useReading({ subject: [prefix, from, nodesJson.value] }, () =>
    readReplicas(prefix, from),
  );
  const { rows = [], next = null } = reading.value ?? {};
  const turnPage = (): void =>
    setPages([...pages, { from: next ?? '', skipped: skipped + rows.length }]);

  const turnBack = (): void => setPages(pages.slice(0, -1));

  const [search, setSearch] = useState<Search>({ state: 'idle', found: null });
  const isSeeking = search.state === 'seeking';
  useEffect(() => {
    if (reading.state === 'loading') return;
    if (!isSeeking) {
      // The keys of this page were deleted.
      if (reading.value?.rows.length === 0 && pages.length > 0) turnBack();
      return;
    }
    const found = rows.find(({ key, differs }) => differs && key > (search.found ?? ''))?.key;
    if (found !== undefined || reading.state !== 'current')
      setSearch({ state: 'idle', found: found ?? null });
    else if (next === null) setSearch({ state: 'ended', found: null });
    else turnPage();
  }, [reading.value, reading.state, isSeeking]);
  const leaveFor = (turn: () => void) => (): void => {
    setSearch({ state: 'idle', found: null });
    turn();
  };

  return (
    <>
      {(pages.length > 0 || next !== null || rows.some(({ differs }) => differs)) && (
        <div class="toolbar">
          <button
            type="button"
            disabled={pages.length === 0 || isSeeking}
            onClick={leaveFor(() => setPages([]))}
          >
            {t('first page')}
          </button>
          <button
            type="button"
            aria-label={t('previous page')}
            disabled={pages.length === 0 || isSeeking}
            onClick={leaveFor(turnBack)}
          >
            <Icon name="left" />
          </button>
          <span>{t('page {page}', { page: pages.length + 1 })}</span>
          <button
            type="button"
            aria-label={t('next page')}
            disabled={next === null || isSeeking}
            onClick={leaveFor(turnPage)}
          >
            <Icon name="right" />
          </button>
          <button
            type="button"
            class="text"
            onClick={() => setSearch({ ...search, state: isSeeking ? 'idle' : 'seeking' })}
          >
            {isSeeking ? t('cancel') : t('find the next difference')}
          </button>
          <span role="status">
            {search.state === 'ended' && t('No further difference, up to the last key.')}
          </span>
        </div>
      )}
      <Shown reading={reading}>
        {(comparison) => (
          <ReplicaTable comparison={comparison} skipped={skipped} found={search.found} />
        )}
      </Shown>
    </>
  );
}

/** Rejects if no node answers. */
async function readReplicas(prefix: string, from: Bytes): Promise<Comparison> {
  const members = frames.peek().at(-1)?.status.members ?? [];
  const replicas = await Promise.all(
    listNodes().map(async ([node]) =>
      members.some((each) => each.node === node && ['up', 'unknown'].includes(each.state))
        ? ((await source.value?.keys(node, prefix, from).catch(() => null)) ?? null)
        : null,
    ),
  );
  if (replicas.some((each) => each !== null)) return compareReplicas(replicas);
  throw new Error(
    t(
      isDisconnected.value
        ? 'the proxy does not answer; try again when it is back'
        : 'no node answers',
    ),
  );
}

function describeAgreement(rows: Comparison['rows']): string {
  const revisions = rows[0]?.revisions ?? [];
  const answers = revisions.filter((each) => each !== null).length;
  const count = rows.filter(({ differs }) => differs).length;
  if (count > 0) return t('Differences on this page: {count}.', { count });
  if (answers < 2) return '';
  return t(
    answers === revisions.length
      ? 'The nodes agree on these keys.'
      : 'The nodes that answer agree on these keys.',
  );
}

function ReplicaTable({
  comparison: { rows, count },
  skipped,
  found,
}: {
  comparison: Comparison;
  skipped: number;
  found: Bytes | null;
}) {
  const body = useRef<HTMLTableSectionElement>(null);
  useEffect(() => {
    body.current?.querySelector('[aria-current=true]')?.scrollIntoView({ block: 'center' });
  }, [found]);
  return (
    <>
      <p class="summary">
        {t(
          'The revision of each key on each node, for {shown} of {keys}. Differences are marked.',
          {
            shown: rows.length,
            keys: formatKeyCount(skipped + count),
          },
        )}{' '}
        <b>{describeAgreement(rows)}</b>
      </p>
      <div class="scroll" tabIndex={0} role="region" aria-label={t('keys by node')}>
        <table class="replicas">
          <thead>
            <tr>
              <th scope="col">{t('key')}</th>
              {listNodes().map(([node, name]) => (
                <th key={node} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody ref={body}>
            {rows.map(({ key, revisions, differs }) => (
              <tr key={key} class={differs ? 'differs' : ''} aria-current={key === found}>
                <th scope="row">
                  <button type="button" class="text mono" onClick={() => showKey(key)}>
                    <bdi>{formatShortKey(key)}</bdi>
                  </button>
                </th>
                {revisions.map((revision, index) => (
                  <td key={index}>{revision === null ? '?' : (revision ?? '–')}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}

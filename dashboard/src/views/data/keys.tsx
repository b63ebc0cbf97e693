/**
 * The tab Keys of the data browser. Its left half is a tree, in which a folder is a key prefix that ends with a slash.
 * If no key begins with the user's input, it shows the keys that contain it. Its right half is the selected key.
 */
import { useEffect, useState } from 'preact/hooks';
import { endOfPrefix, formatShortKey, parseKey, type Bytes } from '../../data/bytes.js';
import { PERMISSIONS_TTL_MS } from '../../data/etcd.js';
import type { KeyStore } from '../../data/key-store.js';
import { readRows, type Row, type Rows } from '../../data/rows.js';
import {
  expansion,
  live,
  mayWrite,
  newKeyPrefix,
  selectedKey,
  showKey,
  searchInput,
  writableRanges,
  writer,
} from '../../state/data.js';
import { useReading } from '../../state/reading.js';
import { formatNumber, t } from '../../texts/translations.js';
import { formatKeyCount } from '../formats.js';
import { Icon } from '../widgets/icon.js';
import { LongList } from '../widgets/long-list.js';
import { DeleteFolder } from './deletion.js';
import { Editor } from './editor.js';
import { KeyDetails } from './key-details.js';
import { ColumnHeadings, KeyRow, type Style } from './key-row.js';
import { scanKeys, type Scan } from './key-search.js';
import { LoginGate, ReadOnlyNote } from './login.js';
import { Shown } from './shown.js';

const ROW_HEIGHT = 32;
const DEBOUNCE_MS = 200;
/** Indentation stops at this depth, to leave room for the names. */
const INDENTS_MAX = 8;

/** The pause between two scans, for each part that they read. */
const RESCAN_MS = 2_000;

export function Keys({ store }: { store: KeyStore }) {
  useReading({ subject: [], everyMs: PERMISSIONS_TTL_MS }, async ({ signal }) => {
    const ranges = await writer.value?.writableRanges().catch(() => null);
    if (!signal.aborted) writableRanges.value = ranges ?? null;
  });
  const searchText = useDebounced(searchInput.value);
  const tree = useReading<Rows>(
    { subject: [searchText], extent: [expansion.value] },
    ({ last: known, isRefresh }) =>
      readRows(store, parseKey(searchText), expansion.value, { known, isRefresh }),
  );
  // The text for which the user has pressed "search within keys". Any other text is a prefix again.
  const [substringQuery, setSubstringQuery] = useState<string | null>(null);
  // The search within keys also replaces the tree if no key begins with the text.
  const isSubstringSearch =
    searchText !== '' && (tree.value?.count === 0 || substringQuery === searchText);
  const hasDetails = selectedKey.value !== null || newKeyPrefix.value !== null;
  return (
    <LoginGate error={tree.error}>
      <div class={`browser ${hasDetails ? 'has-details' : ''}`}>
        <section class="card key-list" aria-label={t('Keys')}>
          <Toolbar />
          {isSubstringSearch ? (
            <Search key={searchText} store={store} searchText={trimPasted(searchText)} />
          ) : (
            <Shown reading={tree}>
              {(rows) => (
                <Tree
                  store={store}
                  tree={rows}
                  searchText={searchText}
                  onSearch={() => setSubstringQuery(searchText)}
                />
              )}
            </Shown>
          )}
        </section>
        <section class="card details" aria-label={t('the open key')}>
          <Details store={store} />
        </section>
      </div>
    </LoginGate>
  );
}

/** A pasted name often has a space at one end. A key that has that space too is still found. */
const trimPasted = (text: string): string => text.trim() || text;

/** No list has deleted keys, but the history of a name does. */
function DeletedKeyButton() {
  const open = (): void => showKey(parseKey(trimPasted(searchInput.value)) || null);
  return (
    <button type="button" class="text" onClick={open}>
      {t('history of this name, even if deleted')}
    </button>
  );
}

function useDebounced(text: string): string {
  const [debounced, setDebounced] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(text), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return debounced;
}

function Toolbar() {
  const key = selectedKey.value ?? '';
  return (
    <div class="toolbar">
      <input
        type="search"
        aria-label={t('search keys')}
        placeholder={t('prefix, or part of a key')}
        spellcheck={false}
        autocapitalize="off"
        value={searchInput.value}
        onInput={(event) => (searchInput.value = event.currentTarget.value)}
      />
      {writer.value !== null && writableRanges.value?.length !== 0 && (
        <button
          type="button"
          class="accent"
          onClick={() => (newKeyPrefix.value = key.slice(0, key.lastIndexOf('/') + 1))}
        >
          {t('new key')}
        </button>
      )}
    </div>
  );
}

function Details({ store }: { store: KeyStore }) {
  const [key, etcd] = [selectedKey.value, writer.value];
  if (newKeyPrefix.value !== null && etcd !== null) {
    return (
      <Editor
        etcd={etcd}
        target={{ kind: 'new', proposedPrefix: newKeyPrefix.value }}
        onClose={() => (newKeyPrefix.value = null)}
      />
    );
  }
  if (key !== null) return <KeyDetails key={key} store={store} name={key} />;
  const readOnlyReason =
    live.value === null
      ? t('To write a key in the playground, use the Cluster view.')
      : live.value.dataReadOnlyReason;
  return (
    <div class="empty">
      <p>{t('Choose a key to see its value and its history.')}</p>
      {readOnlyReason !== null && <p class="note">{readOnlyReason}</p>}
      {writableRanges.value?.length === 0 && <ReadOnlyNote />}
    </div>
  );
}

function Tree({
  store,
  tree: { rows, count },
  searchText,
  onSearch,
}: {
  store: KeyStore;
  tree: Rows;
  searchText: string;
  onSearch: () => void;
}) {
  const [prefixToDelete, setPrefixToDelete] = useState<Bytes | null>(null);
  const etcd = writer.value;
  const getKey = (i: number): string => {
    const row = rows[i];
    return row?.kind === 'pages' ? `pages ${row.parent}` : `${row?.kind ?? ''} ${row?.key ?? ''}`;
  };
  return (
    <>
      <p class="summary" role="status">
        {searchText === ''
          ? formatKeyCount(count)
          : t('{keys} with this prefix', { keys: formatKeyCount(count) })}
        {searchText !== '' && (
          <button type="button" class="text" onClick={onSearch}>
            {t('search within keys')}
          </button>
        )}
        {searchText !== '' && <DeletedKeyButton />}
      </p>
      {count === 0 ? <p class="empty">{t('There are no keys yet.')}</p> : <ColumnHeadings />}
      <LongList
        count={rows.length}
        rowHeight={ROW_HEIGHT}
        label={t('tree of keys')}
        getKey={getKey}
      >
        {(i) =>
          rows[i] && <TreeRow store={store} row={rows[i]} onDelete={etcd && setPrefixToDelete} />
        }
      </LongList>
      {prefixToDelete !== null && etcd !== null && (
        <DeleteFolder etcd={etcd} prefix={prefixToDelete} onClose={() => setPrefixToDelete(null)} />
      )}
    </>
  );
}

function TreeRow({
  store,
  row,
  onDelete,
}: {
  store: KeyStore;
  row: Row;
  onDelete: ((prefix: Bytes) => void) | null;
}) {
  const style = { '--depth': Math.min(row.depth, INDENTS_MAX) };
  if (row.kind === 'pages') return <Pager row={row} style={style} />;

  const name = formatShortKey(nameInFolder(row));
  if (row.kind === 'key') return <KeyRow store={store} pair={row.pair} name={name} style={style} />;

  const toggle = (): void => {
    const { isOpen, starts } = expansion.value;
    expansion.value = { starts, isOpen: new Map(isOpen).set(row.key, !row.isOpen) };
  };
  const deleteLabel = t('delete all keys in {folder}', { folder: name });
  return (
    <div class="tree-row folder" style={style}>
      <button type="button" aria-expanded={row.isOpen} onClick={toggle}>
        <Icon name={row.isOpen ? 'down' : 'right'} />
        <bdi>{name}</bdi> <span class="count">{formatNumber(row.count)}</span>
      </button>
      {onDelete && mayWrite({ from: row.key, to: endOfPrefix(row.key) }) && (
        <button
          type="button"
          class="side"
          aria-label={deleteLabel}
          title={deleteLabel}
          onClick={() => onDelete(row.key)}
        >
          <Icon name="bin" />
        </button>
      )}
    </div>
  );
}

/** Returns the part of the key after its folder: `7` for `jobs/7`. */
function nameInFolder({ key, parent, depth }: Exclude<Row, { kind: 'pages' }>): Bytes {
  // At the top, the parent is the search text, which no row shows.
  if (depth === 0) return key;
  // The key `jobs/` is in the folder `jobs/`, and would have an empty name.
  return key === parent ? key : key.slice(parent.length);
}

function Pager({
  row: { parent, starts, next },
  style,
}: {
  row: Row & { kind: 'pages' };
  style: Style;
}) {
  const turnPage = (pageStarts: readonly Bytes[]): void => {
    expansion.value = {
      ...expansion.value,
      starts: new Map(expansion.value.starts).set(parent, pageStarts),
    };
  };
  return (
    <div class="tree-row pages" style={style}>
      <button
        type="button"
        aria-label={t('previous page')}
        disabled={starts.length === 0}
        onClick={() => turnPage(starts.slice(0, -1))}
      >
        <Icon name="left" />
      </button>
      <span>{t('page {page}', { page: starts.length + 1 })}</span>
      <button
        type="button"
        aria-label={t('next page')}
        disabled={next === null}
        onClick={() => turnPage([...starts, next ?? ''])}
      >
        <Icon name="right" />
      </button>
    </div>
  );
}

/** etcd has no substring search, so this scans the keys. There may be millions, so it scans only a part per click. */
function Search({ store, searchText }: { store: KeyStore; searchText: string }) {
  const [parts, setParts] = useState(1);
  const reading = useReading<Scan>(
    { subject: [searchText], extent: [parts], everyMs: parts * RESCAN_MS },
    (attempt) => scanKeys(store, { searchText, parts }, attempt),
  );
  return (
    <Shown reading={reading}>
      {(scan) => (
        <Matches
          store={store}
          scan={scan}
          onFurther={scan.parts === parts ? () => setParts(parts + 1) : null}
        />
      )}
    </Shown>
  );
}

/** `onFurther` is null while the scan runs. */
function Matches({
  store,
  scan,
  onFurther,
}: {
  store: KeyStore;
  scan: Scan;
  onFurther: (() => void) | null;
}) {
  const { matches, searched: read, left } = scan.search;
  const values = { found: matches.length, read, keys: formatKeyCount(read + left) };
  return (
    <>
      <p class="summary" role="status">
        {t('found {found}, in {read} of {keys}', values)}
        {left > 0 && onFurther && (
          <button type="button" class="text" onClick={onFurther}>
            {t('search further')}
          </button>
        )}
        <DeletedKeyButton />
      </p>
      {matches.length > 0 && <ColumnHeadings />}
      <LongList
        count={matches.length}
        getKey={(i) => matches[i]?.key ?? ''}
        rowHeight={ROW_HEIGHT}
        label={t('keys that were found')}
      >
        {(i) =>
          matches[i] && (
            <KeyRow store={store} pair={matches[i]} name={formatShortKey(matches[i].key)} />
          )
        }
      </LongList>
    </>
  );
}

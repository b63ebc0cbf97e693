/** The tree of keys or the results of a search, beside the open key. */
import { useEffect, useState } from 'preact/hooks';
import { parseKey, shortKeyText, type Bytes } from '../../data/bytes.js';
import type { KeyStore, Pair } from '../../data/key-store.js';
import { readRows, type Row, type Rows } from '../../data/rows.js';
import { NEW_SEARCH, searchKeys } from '../../data/tree.js';
import {
  changesMade,
  live,
  newKey,
  openKey,
  searched,
  showKey,
  unfolding,
  writer,
} from '../../state/data.js';
import { usePolled } from '../hooks.js';
import { Icon } from '../icon.js';
import { keysText } from '../labels.js';
import { LongList } from '../long-list.js';
import { numberText, t } from '../translations.js';
import { DeleteFolder } from './deletion.js';
import { Editor } from './editor.js';
import { KeyDetails } from './key-details.js';
import { Guarded, Trouble } from './login.js';

const ROW_HEIGHT = 32;
/** A search begins when the user has stopped typing for this time. */
const TYPING_MS = 200;
/** Deeper rows would have no room for their names. */
const INDENTS_MAX = 8;

export function Keys({ store }: { store: KeyStore }) {
  const words = useSettled(searched.value);
  const changes = changesMade.value;
  const [anywhere, setAnywhere] = useState<string | null>(null);
  const { value: tree, error } = usePolled<Rows & { words: string; changes: number }>(
    async (known, isRefresh) => {
      const reuse = { known, isRefresh: isRefresh || known?.changes !== changes };
      return {
        ...(await readRows(store, parseKey(words), unfolding.value, reuse)),
        words,
        changes,
      };
    },
    [store, words, changes, unfolding.value],
  );
  const isSearch =
    tree !== undefined && tree.words !== '' && (tree.count === 0 || anywhere === tree.words);
  const isOpen = openKey.value !== null || newKey.value !== null;
  return (
    <Guarded error={error}>
      <div class={`browser ${isOpen ? 'has-details' : ''}`}>
        <section class="card key-list" aria-label={t('Keys')}>
          <Toolbar />
          {tree === undefined && error === null && <p class="empty">{t('loading …')}</p>}
          {isSearch ? (
            <Search key={tree.words} store={store} words={tree.words} />
          ) : (
            tree && <Tree tree={tree} words={tree.words} onSearch={() => setAnywhere(tree.words)} />
          )}
        </section>
        <section class="card details" aria-label={t('the open key')}>
          <Details store={store} />
        </section>
      </div>
    </Guarded>
  );
}

function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), TYPING_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

function Toolbar() {
  const key = openKey.value ?? '';
  return (
    <div class="toolbar">
      <input
        type="search"
        aria-label={t('search keys')}
        placeholder={t('prefix, or part of a key')}
        spellcheck={false}
        autocapitalize="off"
        value={searched.value}
        onInput={(event) => (searched.value = event.currentTarget.value)}
      />
      {writer.value !== null && (
        <button
          type="button"
          class="accent"
          onClick={() => (newKey.value = key.slice(0, key.lastIndexOf('/') + 1))}
        >
          {t('new key')}
        </button>
      )}
    </div>
  );
}

function Details({ store }: { store: KeyStore }) {
  const [key, etcd] = [openKey.value, writer.value];
  if (newKey.value !== null && etcd !== null) {
    return (
      <Editor etcd={etcd} name={newKey.value} seen={null} onEnd={() => (newKey.value = null)} />
    );
  }
  if (key !== null) return <KeyDetails key={key} store={store} name={key} />;
  const whyNot =
    live.value === null
      ? t('To write a key in the playground, use the Cluster view.')
      : live.value.cannotChange;
  return (
    <div class="empty">
      <p>{t('Choose a key to see its value and its history.')}</p>
      {whyNot !== null && <p class="note">{whyNot}</p>}
    </div>
  );
}

function Tree({
  tree: { rows, count },
  words,
  onSearch,
}: {
  tree: Rows;
  words: string;
  onSearch: () => void;
}) {
  const [doomed, setDoomed] = useState<Bytes | null>(null);
  const etcd = writer.value;
  const keyOf = (at: number): string => {
    const row = rows[at];
    return row?.kind === 'pages' ? `pages ${row.parent}` : `${row?.kind ?? ''} ${row?.key ?? ''}`;
  };
  return (
    <>
      <p class="summary" role="status">
        {words === '' ? keysText(count) : t('{keys} with this prefix', { keys: keysText(count) })}
        {words !== '' && (
          <button type="button" class="text" onClick={onSearch}>
            {t('search within keys')}
          </button>
        )}
      </p>
      {count === 0 && <p class="empty">{t('There are no keys yet.')}</p>}
      <LongList count={rows.length} rowHeight={ROW_HEIGHT} label={t('tree of keys')} keyOf={keyOf}>
        {(at) => rows[at] && <TreeRow row={rows[at]} onDelete={etcd && setDoomed} />}
      </LongList>
      {doomed !== null && etcd !== null && (
        <DeleteFolder etcd={etcd} prefix={doomed} onEnd={() => setDoomed(null)} />
      )}
    </>
  );
}

function TreeRow({ row, onDelete }: { row: Row; onDelete: ((prefix: Bytes) => void) | null }) {
  const style = { '--depth': Math.min(row.depth, INDENTS_MAX) };
  if (row.kind === 'pages') return <Pages row={row} style={style} />;
  const name = shortKeyText(row.key.slice(row.depth === 0 ? 0 : row.parent.length) || row.key);
  if (row.kind === 'key') return <KeyRow pair={row.pair} name={name} style={style} />;
  const toggle = (): void => {
    const { isOpen, starts } = unfolding.value;
    unfolding.value = { starts, isOpen: new Map(isOpen).set(row.key, !row.isOpen) };
  };
  const deletion = t('delete all keys in {folder}', { folder: name });
  return (
    <div class="tree-row folder" style={style}>
      <button type="button" aria-expanded={row.isOpen} onClick={toggle}>
        <Icon name={row.isOpen ? 'down' : 'right'} />
        <bdi>{name}</bdi> <span class="count">{numberText(row.count)}</span>
      </button>
      {onDelete && (
        <button
          type="button"
          class="side"
          aria-label={deletion}
          title={deletion}
          onClick={() => onDelete(row.key)}
        >
          <Icon name="bin" />
        </button>
      )}
    </div>
  );
}

type Style = Readonly<Record<string, number>>;

function KeyRow({ pair, name, style = {} }: { pair: Pair; name: string; style?: Style }) {
  return (
    <div class="tree-row key" style={style}>
      <button
        type="button"
        aria-current={openKey.value === pair.key ? 'true' : undefined}
        onClick={() => showKey(pair.key)}
      >
        <bdi>{name}</bdi>
        {pair.lease !== '0' && (
          <span class="count" title={t('has a lease')}>
            <Icon name="clock" />
          </span>
        )}
      </button>
    </div>
  );
}

function Pages({
  row: { parent, starts, next },
  style,
}: {
  row: Row & { kind: 'pages' };
  style: Style;
}) {
  const turn = (to: readonly Bytes[]): void => {
    unfolding.value = {
      ...unfolding.value,
      starts: new Map(unfolding.value.starts).set(parent, to),
    };
  };
  return (
    <div class="tree-row pages" style={style}>
      <button
        type="button"
        aria-label={t('previous page')}
        disabled={starts.length === 0}
        onClick={() => turn(starts.slice(0, -1))}
      >
        <Icon name="left" />
      </button>
      <span>{t('page {page}', { page: starts.length + 1 })}</span>
      <button
        type="button"
        aria-label={t('next page')}
        disabled={next === null}
        onClick={() => turn([...starts, next ?? ''])}
      >
        <Icon name="right" />
      </button>
    </div>
  );
}

/** etcd has no search, so the page reads the keys. It stops from time to time, because there may be millions. */
function Search({ store, words }: { store: KeyStore; words: string }) {
  const [start, setStart] = useState(NEW_SEARCH);
  const [{ search, isRunning }, setState] = useState({ search: start, isRunning: true });
  const [error, setError] = useState<unknown>(null);
  useEffect(() => setStart({ ...NEW_SEARCH }), [changesMade.value]);
  useEffect(() => {
    const end = new AbortController();
    const run = async (): Promise<void> => {
      for await (const next of searchKeys(store, words, start)) {
        if (end.signal.aborted) return;
        setState({ search: next, isRunning: true });
      }
    };
    setError(null);
    void run()
      .catch(setError)
      .then(() => end.signal.aborted || setState((last) => ({ ...last, isRunning: false })));
    return () => end.abort();
  }, [start]);
  const { matches, searched: read, left } = search;
  const values = { found: matches.length, read, all: read + left };
  return (
    <>
      <p class="summary" role="status">
        {left === Infinity ? t('searching …') : t('found {found}, in {read} of {all} keys', values)}
        {left > 0 && !isRunning && (
          <button type="button" class="text" onClick={() => setStart({ ...search })}>
            {t('search further')}
          </button>
        )}
      </p>
      <Trouble error={error} />
      <LongList count={matches.length} rowHeight={ROW_HEIGHT} label={t('keys that were found')}>
        {(at) => matches[at] && <KeyRow pair={matches[at]} name={shortKeyText(matches[at].key)} />}
      </LongList>
    </>
  );
}

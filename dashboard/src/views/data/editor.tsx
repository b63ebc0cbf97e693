/** Creates or changes a key. The write happens only if nobody else has changed the key since the user saw it. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import {
  fromArray,
  fromText,
  hexOf,
  parseHex,
  parseKey,
  keyText,
  shortKeyText,
  textOf,
  type Bytes,
} from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import type { Pair } from '../../data/key-store.js';
import { formatsOf, formattedJson, isJson } from '../../data/value-format.js';
import { changesMade, hasDraft, showKey } from '../../state/data.js';
import { say } from '../../state/store.js';
import { bytesText } from '../labels.js';
import { t } from '../translations.js';
import { Trouble } from './login.js';
import { formatText } from './value.js';

/** More than etcd accepts by default. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** Browsers take seconds for each key press in a larger text field. */
const FIELD_BYTES_MAX = 128 * 1024;

interface Props {
  readonly etcd: Etcd;
  /** For a new key: its beginning. */
  readonly name: Bytes;
  /** With its value; null: the key is new. */
  readonly seen: Pair | null;
  /** The key as it is now; null: it does not exist. */
  readonly current?: Pair | null;
  readonly onEnd: () => void;
}

interface Draft {
  /** `file`: too large for the field. `text` is then the bytes. */
  readonly format: 'text' | 'hex' | 'file';
  readonly text: string;
}

/** Asks before a click outside the editor, or leaving the page, discards a value that is not saved. */
export function guardDraft(): void {
  const ask = (event: MouseEvent): void => {
    const target = event.target instanceof Element ? event.target : null;
    const leaves = target?.closest('header button, .tabs button, .tree-row.key button') ?? null;
    if (hasDraft.value && leaves !== null && !confirm(t('Discard your changes?')))
      event.stopPropagation();
  };
  addEventListener('click', ask, { capture: true });
  addEventListener('beforeunload', (event) => {
    if (hasDraft.value) event.preventDefault();
  });
}

export function Editor({ etcd, name, seen, current = null, onEnd }: Props) {
  const [typedKey, setTypedKey] = useState(() => keyText(name));
  const [draft, setDraft] = useState(() => draftOf(seen?.value ?? ''));
  const [error, setError] = useState<unknown>(null);
  const [isSaving, setIsSaving] = useState(false);
  const key = seen === null ? parseKey(typedKey) : name;
  const value = useMemo(() => bytesOf(draft), [draft]);
  useEffect(() => {
    hasDraft.value = value !== (seen?.value ?? '');
    return () => void (hasDraft.value = false);
  }, [value]);
  const isOutdated = seen !== null && current?.modRevision !== seen.modRevision && !isSaving;
  const save = async (over: Pair | null): Promise<void> => {
    if (value === null) return;
    setIsSaving(true);
    setError(null);
    try {
      if (await etcd.put(key, value, over)) {
        say(t('saved'));
        onEnd();
        showKey(key);
      } else
        setError(
          seen === null
            ? t('Not saved: this key exists already.')
            : t('Not saved: the key was changed meanwhile.'),
        );
    } catch (failure) {
      setError(failure);
    }
    setIsSaving(false);
    changesMade.value += 1;
  };
  const canSave = key !== '' && value !== null && !isSaving;
  return (
    <form
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        if (canSave) void save(seen);
      }}
    >
      {seen === null ? (
        <label class="field">
          {t('New key')}
          <input
            class="mono"
            value={typedKey}
            spellcheck={false}
            autocapitalize="off"
            onInput={(event) => setTypedKey(event.currentTarget.value)}
          />
        </label>
      ) : (
        <h2 class="key-name">
          <bdi>{shortKeyText(name, 1_000)}</bdi>
        </h2>
      )}
      <DraftField draft={draft} value={value} onChange={setDraft} onError={setError} />
      {isOutdated && (
        <p class="notice warning" role="alert">
          {current === null
            ? t('Somebody has deleted this key since you began.')
            : t('Somebody has changed this key since you began.')}
          <button type="button" class="text" disabled={!canSave} onClick={() => void save(current)}>
            {t('save my value anyway')}
          </button>
        </p>
      )}
      <Trouble error={error} />
      <p class="buttons">
        <button type="submit" class="accent" disabled={!canSave || isOutdated}>
          {t('save')}
        </button>
        <button type="button" onClick={onEnd}>
          {t('cancel')}
        </button>
      </p>
    </form>
  );
}

/** A text field would turn each carriage return into a line feed. */
const isEditableText = (value: Bytes): boolean =>
  formatsOf(value)[0] !== 'hex' && !value.includes('\r');

function draftOf(value: Bytes, format = isEditableText(value) ? 'text' : 'hex'): Draft {
  if (value.length > FIELD_BYTES_MAX) return { format: 'file', text: value };
  return format === 'text'
    ? { format, text: textOf(value) ?? '' }
    : { format: 'hex', text: hexOf(value) };
}

const bytesOf = ({ format, text }: Draft): Bytes | null =>
  format === 'file' ? text : format === 'hex' ? parseHex(text) : fromText(text);

interface FieldProps {
  readonly draft: Draft;
  readonly value: Bytes | null;
  readonly onChange: (draft: Draft) => void;
  readonly onError: (error: unknown) => void;
}

function DraftField({ draft, value, onChange, onError }: FieldProps) {
  const meansJson = draft.format === 'text' && /^\s*[[{]/.test(draft.text);
  const isValidJson = useMemo(() => meansJson && isJson(draft.text), [draft]);
  const load = async (file: File | undefined): Promise<void> => {
    if (file === undefined) return;
    if (file.size > FILE_BYTES_MAX) onError(t('The file is too large for a value.'));
    else onChange(draftOf(fromArray(new Uint8Array(await file.arrayBuffer()))));
  };
  return (
    <>
      <div class="toolbar">
        <span class="choice" role="group" aria-label={t('format')}>
          {(['text', 'hex'] as const).map((format) => (
            <button
              key={format}
              type="button"
              aria-pressed={format === draft.format}
              disabled={
                format !== draft.format &&
                (value === null ||
                  draft.format === 'file' ||
                  (format === 'text' && !isEditableText(value)))
              }
              onClick={() => value === null || onChange(draftOf(value, format))}
            >
              {formatText(format)}
            </button>
          ))}
        </span>
        <span class="note grows" role="status">
          {value === null ? t('expected pairs of hexadecimal digits') : bytesText(value.length)}
          {meansJson && ` · ${isValidJson ? t('valid JSON') : t('not valid JSON')}`}
        </span>
        {isValidJson && (
          <button
            type="button"
            class="text"
            onClick={() => onChange({ ...draft, text: formattedJson(draft.text) })}
          >
            {t('indent')}
          </button>
        )}
        <label class="button text">
          {t('from a file')}
          <input
            class="unseen"
            type="file"
            onChange={(event) => void load(event.currentTarget.files?.[0]).catch(onError)}
          />
        </label>
      </div>
      {draft.format === 'file' ? (
        <p class="empty">
          {t('This value is too large to edit here. You can replace it by a file.')}
        </p>
      ) : (
        <textarea
          aria-label={t('value')}
          spellcheck={false}
          autocapitalize="off"
          value={draft.text}
          onInput={(event) => onChange({ ...draft, text: event.currentTarget.value })}
        />
      )}
    </>
  );
}

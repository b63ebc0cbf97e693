/**
 * The data browser's form that creates or changes a key. The write is a compare-and-swap, so it never overwrites a
 * change that the user has not seen.
 */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import {
  formatKey,
  formatShortKey,
  fromArray,
  fromText,
  parseHex,
  parseKey,
  TITLE_KEY_BYTES,
  toHex,
  toText,
  type Bytes,
} from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import type { Pair } from '../../data/key-store.js';
import { detectFormats, indentJson, isJson } from '../../data/value-format.js';
import { newKeyPrefix, writeCount, showKey } from '../../state/data.js';
import { showToast } from '../../state/store.js';
import { NEW_KEY, setUnsavedEdit, unsavedEdits, type Draft } from '../../state/unsaved-edits.js';
import { t } from '../../texts/translations.js';
import { formatBytes } from '../formats.js';
import { LifetimeWarning } from './lifetime.js';
import { ErrorNotice } from './login.js';
import { formatLabel } from './value.js';

/** The limit for an uploaded value. It is above the request size that etcd accepts by default. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** Browsers take seconds for each key press in a larger text field. */
const FIELD_BYTES_MAX = 128 * 1024;

interface Props {
  readonly etcd: Etcd;
  /** The key, or the proposed prefix of a new key. */
  readonly name: Bytes;
  /** The key and its value when the editing began or was last saved, or null for a new key. */
  readonly original: Pair | null;
  /** The key as it is now, or null if it does not exist. */
  readonly current?: Pair | null;
  /** What others have written since the editing began. It is shown in a conflict. */
  readonly otherWrites?: ComponentChildren;
  readonly onClose: () => void;
}

export function Editor({ etcd, name, original, current = null, otherWrites, onClose }: Props) {
  const editId = original?.key ?? NEW_KEY;
  const resumed = unsavedEdits.peek().get(editId);
  const [typedKey, setTypedKey] = useState(() => resumed?.typedKey ?? formatKey(name));
  const [draft, setDraft] = useState(() => resumed?.draft ?? toDraft(original?.value ?? ''));
  const [error, setError] = useState<unknown>(null);
  const [isSaving, setIsSaving] = useState(false);
  const key = original === null ? parseKey(typedKey) : name;
  const value = useMemo(() => toBytes(draft), [draft]);

  const isValueChanged = value !== (original?.value ?? '');
  const isChanged = isValueChanged || key !== name;
  // During a save, even a return to the original value is a change.
  useLayoutEffect(
    () => setUnsavedEdit(editId, isChanged || isSaving ? { original, typedKey, draft } : null),
    [typedKey, draft, original],
  );
  const close = (): void => {
    setUnsavedEdit(editId, null);
    onClose();
  };
  const cancel = (): void => {
    if (!isChanged || confirm(t('Discard your changes?'))) close();
  };

  // While saving, the new revision may come from this very write, so it is not a conflict.
  const hasConflict =
    original !== null && current?.modRevision !== original.modRevision && !isSaving;
  const save = async (expected: Pair | null): Promise<void> => {
    if (value === null) return;
    setIsSaving(true);
    setError(null);
    try {
      const saved = await etcd.put(key, value, expected);
      if (saved !== null) {
        showToast(t('saved'));
        // The user may have typed more while the request was on its way.
        const newest = unsavedEdits.peek().get(editId) ?? { typedKey, draft };
        if (newest.draft === draft && newest.typedKey === typedKey) {
          close();
          showKey(key);
        } else continueFrom(saved, editId);
      } else
        setError(
          original === null
            ? t('Not saved: this key exists already.')
            : t('Not saved: the key was changed meanwhile.'),
        );
    } catch (failure) {
      setError(failure);
    }
    setIsSaving(false);
    writeCount.value += 1;
  };
  const canSave = key !== '' && value !== null && !isSaving;
  return (
    <form
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        if (canSave) void save(original);
      }}
    >
      {original === null ? (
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
          <bdi>{formatShortKey(name, TITLE_KEY_BYTES)}</bdi>
        </h2>
      )}
      <DraftField
        draft={draft}
        value={value}
        caret={resumed?.caret}
        isChanged={isValueChanged}
        onChange={setDraft}
        onError={setError}
      />
      {hasConflict && (
        <p class="notice warning" role="alert">
          {current === null
            ? t('This key has expired or was deleted since you began.')
            : t('Somebody has changed this key since you began.')}
          <button type="button" class="text" disabled={!canSave} onClick={() => void save(current)}>
            {t('save my value anyway')}
          </button>
        </p>
      )}
      <LifetimeWarning etcd={etcd} earlier={[original]} current={current} />
      {hasConflict && otherWrites}
      <ErrorNotice error={error} />
      <p class="buttons">
        <button type="submit" class="accent" disabled={!canSave || hasConflict}>
          {t('save')}
        </button>
        <button type="button" onClick={cancel}>
          {t('cancel')}
        </button>
      </p>
    </form>
  );
}

/**
 * Makes the saved version the original of an edit that goes on:
 * 1. The user saves "a" over revision 5, and types "ab" before the answer comes.
 * 2. The key now has revision 6. Compared with revision 5, the user's own write would be a conflict.
 * 3. So "ab" becomes an edit of revision 6.
 */
function continueFrom(saved: Pair, editId: Bytes): void {
  const edit = unsavedEdits.peek().get(editId);
  if (edit === undefined) return;
  if (editId !== NEW_KEY) {
    setUnsavedEdit(editId, { ...edit, original: saved });
    return;
  }

  // With another name, the form still creates a key.
  if (parseKey(edit.typedKey) !== saved.key) return;

  // The new key exists now, so the edit moves to the editor of that key.
  const isOpen = newKeyPrefix.peek() !== null;
  const focused = document.activeElement;
  const caret = isOpen && focused instanceof HTMLTextAreaElement ? focused.selectionEnd : undefined;
  setUnsavedEdit(NEW_KEY, null);
  setUnsavedEdit(saved.key, { ...edit, original: saved, caret });
  if (isOpen) showKey(saved.key);
}

/** Values with carriage returns are edited as hex, because a text field would turn them into line feeds. */
const isEditableText = (value: Bytes): boolean =>
  detectFormats(value)[0] !== 'hex' && !value.includes('\r');

function toDraft(value: Bytes, format = isEditableText(value) ? 'text' : 'hex'): Draft {
  if (value.length > FIELD_BYTES_MAX) return { format: 'file', text: value };
  return format === 'text'
    ? { format, text: toText(value) ?? '' }
    : { format: 'hex', text: toHex(value) };
}

/** Returns null if the draft is not valid hexadecimal. */
function toBytes({ format, text }: Draft): Bytes | null {
  if (format === 'file') return text;
  return format === 'hex' ? parseHex(text) : fromText(text);
}

interface FieldProps {
  readonly draft: Draft;
  readonly value: Bytes | null;
  /** If this is set, the field begins with the focus, and with the caret at this position. */
  readonly caret: number | undefined;
  readonly isChanged: boolean;
  readonly onChange: (draft: Draft) => void;
  readonly onError: (error: unknown) => void;
}

function DraftField({ draft, value, caret, isChanged, onChange, onError }: FieldProps) {
  const textarea = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    if (caret === undefined) return;
    textarea.current?.focus();
    textarea.current?.setSelectionRange(caret, caret);
  }, []);

  const looksLikeJson = draft.format === 'text' && /^\s*[[{]/.test(draft.text);
  const isValidJson = useMemo(() => looksLikeJson && isJson(draft.text), [draft]);
  const loadFile = async (file: File | undefined): Promise<void> => {
    if (file === undefined) return;
    if (file.size > FILE_BYTES_MAX) onError(t('The file is too large for a value.'));
    else if (!isChanged || confirm(t('Discard your changes?')))
      onChange(toDraft(fromArray(new Uint8Array(await file.arrayBuffer()))));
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
              onClick={() => value === null || onChange(toDraft(value, format))}
            >
              {formatLabel(format)}
            </button>
          ))}
        </span>
        <span class="note grows" role="status">
          {value === null ? t('expected pairs of hexadecimal digits') : formatBytes(value.length)}
          {looksLikeJson && ` · ${isValidJson ? t('valid JSON') : t('not valid JSON')}`}
        </span>
        {isValidJson && (
          <button
            type="button"
            class="text"
            onClick={() => onChange({ ...draft, text: indentJson(draft.text) })}
          >
            {t('indent')}
          </button>
        )}
        <label class="button text">
          {t('from a file')}
          <input
            class="unseen"
            type="file"
            onChange={({ currentTarget }) => {
              loadFile(currentTarget.files?.[0]).catch(onError);
              // Otherwise the input sends no event if the user chooses the same file again.
              currentTarget.value = '';
            }}
          />
        </label>
      </div>
      {draft.format === 'file' ? (
        <p class="empty">
          {t('This value is too large to edit here. You can replace it by a file.')}
        </p>
      ) : (
        <textarea
          ref={textarea}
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

/**
 * The data browser's form that creates or changes a key. The write is a compare-and-swap, so it never overwrites a
 * change by surprise. Only "save my value anyway" does.
 */
import { batch } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import {
  escapeInvisible,
  formatKey,
  formatShortKey,
  fromText,
  parseKey,
  TITLE_KEY_BYTES,
  toText,
  type Bytes,
} from '../../data/bytes.js';
import type { Etcd } from '../../data/etcd.js';
import { singleKey, type Pair } from '../../data/key-store.js';
import { Refusal } from '../../sources/proxy-api.js';
import { mayWrite, newKeyPrefix, writeCount, showKey } from '../../state/data.js';
import { showToast } from '../../state/store.js';
import {
  mayDiscard,
  NEW_KEY,
  setUnsavedEdit,
  unsavedEdits,
  updateEdit,
  type Edit,
} from '../../state/unsaved-edits.js';
import { t, type Text } from '../../texts/translations.js';
import { DraftField, toBytes, toDraft } from './draft-field.js';
import { KEEP, LifetimeField, LifetimeWarning, toLifetime } from './lifetime.js';
import { isCandidate } from './locks.js';
import { ErrorNotice, ReadOnlyNote } from './login.js';

const OWN_SAVE_TEXT = 'This key has changed, perhaps by your own save that got no answer.';

const CONFLICT_TEXTS = {
  new: 'Not saved: this key exists already.',
  existing: 'Not saved: the key was changed meanwhile.',
} as const;

type Target =
  | { readonly kind: 'new'; readonly proposedPrefix: Bytes }
  | {
      readonly kind: 'existing';
      /** The key and its value when the editing began, or was last saved. */
      readonly original: Pair;
      /** The key as it is now, or null if it is gone. */
      readonly current: Pair | null;
      /** What others have written since `original`. It is shown in a conflict. */
      readonly otherWrites: ComponentChildren;
    };

interface Props {
  readonly etcd: Etcd;
  readonly target: Target;
  readonly onClose: () => void;
}

export function Editor({ etcd, target, onClose }: Props) {
  const [fileError, setFileError] = useState<unknown>(null);
  const edit = useEdit(target);
  const { id, key, value, stored } = edit;
  const isSaving = stored?.isSaving === true;
  const current = target.kind === 'new' ? null : target.current;
  const lifetime = toLifetime(edit.lifetime, current);

  // The button that opened the form has gone, or lies far from it. A resumed edit may have set the focus itself.
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => {
    if (form.current === null || form.current.contains(document.activeElement)) return;
    const field = form.current.querySelector<HTMLTextAreaElement>('.field input, textarea');
    (field ?? form.current.querySelector('input'))?.focus();
    field?.setSelectionRange(field.value.length, field.value.length);
  }, []);

  const cancel = (): void => {
    if (!mayDiscard(stored ? [stored] : [])) return;
    setUnsavedEdit(id, null);
    onClose();
  };

  // A save that succeeds ends the edit. It may have begun in an earlier form, which the user has left.
  const wasSaving = useRef(false);
  useLayoutEffect(() => {
    if (wasSaving.current && stored === undefined) {
      onClose();
      showKey(key);
    }
    wasSaving.current = isSaving;
  }, [isSaving]);

  /** `seen` is the key as the user knows it, or null if it does not exist. */
  const save = (write: Etcd['put'], seen: Pair | null): void => {
    if (value === null || lifetime === null) return;
    setFileError(null);
    const conflictText = edit.isInDoubt ? OWN_SAVE_TEXT : CONFLICT_TEXTS[target.kind];
    const sent = { ...stored, ...edit.typed };
    void followSave({ id, key, sent, conflictText }, write(key, value, seen, lifetime));
  };

  const isForbidden = key !== '' && !mayWrite(singleKey(key));
  const canSave = key !== '' && !isForbidden && value !== null && lifetime !== null && !isSaving;
  // While saving, the new revision may come from this very write, so it is not a conflict.
  const hasConflict =
    target.kind === 'existing' &&
    target.current?.modRevision !== target.original.modRevision &&
    !isSaving;

  return (
    <form
      ref={form}
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        if (canSave) save((...write) => etcd.put(...write), edit.original);
      }}
    >
      {target.kind === 'new' ? (
        <label class="field">
          {t('New key')}
          <input
            class="mono"
            value={edit.typedKey}
            spellcheck={false}
            autocapitalize="off"
            onInput={(event) => edit.setTypedKey(event.currentTarget.value)}
          />
        </label>
      ) : (
        <h2 class="key-name">
          <bdi>{formatShortKey(key, TITLE_KEY_BYTES)}</bdi>
        </h2>
      )}
      {target.kind === 'new' && <RealName typedKey={edit.typedKey} />}
      {isForbidden && <ReadOnlyNote />}
      {current !== null && isCandidate(current) && (
        <p class="notice warning" role="status">
          {t(
            'A running program holds this key, for a lock, an election or a registration. Others may act on the value that you write.',
          )}
        </p>
      )}
      <DraftField
        draft={edit.draft}
        value={value}
        caret={edit.caret}
        isChanged={edit.isValueChanged}
        onChange={edit.setDraft}
        isSaving={isSaving}
        onError={setFileError}
      />
      <LifetimeField choice={edit.lifetime} current={current} onChange={edit.setLifetime} />
      {hasConflict && (
        <p class="notice warning" role="alert">
          {describeConflict(current, value, edit.isInDoubt)}
          <button
            type="button"
            class="text"
            disabled={!canSave}
            onClick={() => save((...write) => etcd.overwrite(...write), target.current)}
          >
            {t('save my value anyway')}
          </button>
        </p>
      )}
      {target.kind === 'existing' && lifetime === 'keep' && (
        <LifetimeWarning etcd={etcd} earlier={[target.original]} current={target.current} />
      )}
      {hasConflict && target.otherWrites}
      <ErrorNotice error={fileError ?? stored?.error ?? null} />
      <p class="buttons">
        <button type="submit" class="accent" disabled={!canSave || hasConflict}>
          {t(isSaving ? 'saving …' : 'save')}
        </button>
        <button type="button" disabled={isSaving} onClick={cancel}>
          {t('cancel')}
        </button>
        <span class="note" role="status">
          {isSaving && t('A save is on its way, and cannot be taken back.')}
        </span>
      </p>
    </form>
  );
}

function describeConflict(current: Pair | null, value: Bytes | null, isInDoubt: boolean): string {
  if (current === null) return t('This key has expired or was deleted since you began.');
  if (!isInDoubt) return t('Somebody has changed this key since you began.');
  return t(
    current.value === value
      ? 'The key now has your value, so your save has probably worked.'
      : OWN_SAVE_TEXT,
  );
}

/** Shows nothing for a name without escapes. */
function RealName({ typedKey }: { typedKey: string }) {
  const key = parseKey(typedKey);
  if (key === fromText(typedKey)) return null;
  const text = toText(key);
  return (
    <p class="notice real-name" role="status">
      <span>
        {t('This name has escapes. Type two backslashes to get one. The key will be named:')}{' '}
        <bdi class="mono">
          {text === null || /[\t\n]/.test(text) ? formatKey(key) : escapeInvisible(text)}
        </bdi>
      </span>
    </p>
  );
}

/**
 * Holds what the user has typed. A copy is in `unsavedEdits`, together with the state of its save, so that the user can
 * leave the editor and come back.
 */
function useEdit(target: Target) {
  const original = target.kind === 'new' ? null : target.original;
  const initialKey = target.kind === 'new' ? target.proposedPrefix : target.original.key;
  const initialValue = original?.value ?? '';

  const id = original?.key ?? NEW_KEY;
  const resumed = unsavedEdits.value.get(id);
  const [typedKey, setTypedKey] = useState(() => resumed?.typedKey ?? formatKey(initialKey));
  const [draft, setDraft] = useState(() => resumed?.draft ?? toDraft(initialValue));
  const [lifetime, setLifetime] = useState(resumed?.lifetime ?? KEEP);
  const doubt = resumed?.doubt;

  const key = original?.key ?? parseKey(typedKey);
  const value = useMemo(() => toBytes(draft), [draft]);
  const isValueChanged = value !== initialValue;
  const isChanged = isValueChanged || key !== initialKey || lifetime.kind !== 'keep';
  const isInDoubt = doubt?.key === key && doubt.original === original;

  const typed = { original, typedKey, draft, lifetime };
  useLayoutEffect(() => {
    const newest = unsavedEdits.peek().get(id);
    // While a save may take effect, even a return to the original value is a change.
    const isKept = isChanged || newest?.isSaving === true || newest?.doubt !== undefined;
    setUnsavedEdit(id, isKept ? { ...newest, ...typed, caret: undefined } : null);
  }, [typedKey, draft, lifetime, original]);

  return {
    id,
    original,
    typedKey,
    setTypedKey,
    draft,
    setDraft,
    lifetime,
    setLifetime,
    isInDoubt,
    typed,
    stored: resumed,
    caret: resumed?.caret,
    key,
    value,
    isValueChanged,
  };
}

interface Save {
  readonly id: Bytes;
  readonly key: Bytes;
  readonly sent: Edit;
  readonly conflictText: Text;
}

/** Records the course of a save in its edit. It needs no form, because the user may leave that meanwhile. */
async function followSave(
  { id, key, sent, conflictText }: Save,
  answer: Promise<Pair | null>,
): Promise<void> {
  setUnsavedEdit(id, { ...sent, isSaving: true, error: null });
  const outcome = await answer.then(
    (saved) => ({ saved, error: saved === null ? t(conflictText) : null }),
    (error: unknown) => ({
      saved: null,
      error,
      ...(!(error instanceof Refusal) && { doubt: { key, original: sent.original } }),
    }),
  );

  batch(() => {
    const { saved, ...failure } = outcome;
    updateEdit(id, { ...failure, isSaving: false });
    writeCount.value += 1;
    if (saved === null) return;
    showToast(t('saved'));
    const { draft, typedKey, lifetime } = unsavedEdits.peek().get(id) ?? sent;
    if (draft === sent.draft && typedKey === sent.typedKey && lifetime === sent.lifetime)
      setUnsavedEdit(id, null);
    else continueFrom(saved, id);
  });
}

/**
 * Makes the saved version the original of an edit that goes on:
 * 1. The user saves "a" over revision 5, and types "ab" before the answer comes.
 * 2. The key now has revision 6. Compared with revision 5, the user's own write would be a conflict.
 * 3. So "ab" becomes an edit of revision 6.
 */
function continueFrom(saved: Pair, editId: Bytes): void {
  updateEdit(editId, { doubt: undefined });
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

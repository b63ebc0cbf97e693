/**
 * What the user has typed in the editor, and has not saved. It is kept outside the components, so no way of leaving the
 * editor loses it. Values may be secrets, so it is kept only in memory.
 */
import { signal } from '@preact/signals';
import type { Bytes } from '../data/bytes.js';
import type { Pair } from '../data/key-store.js';
import type { LineEnd } from '../data/line-ends.js';
import { t } from '../texts/translations.js';
import { showToast } from './store.js';

export interface Draft {
  /** A value is `too-large` if the text field cannot show it. `text` then holds the bytes. */
  readonly format: 'text' | 'hex' | 'too-large';
  readonly text: string;
  /** What each LF of a `text` draft stands for. */
  readonly lineEnd: LineEnd;
}

/** What a save does with the time to live. `seconds` is as the user has typed it. */
export type LifetimeChoice = Readonly<
  { kind: 'keep' | 'remove' } | { kind: 'set'; seconds: string }
>;

export interface Edit {
  /** The key and its value when the editing began or was last saved, or null for a new key. */
  readonly original: Pair | null;
  readonly typedKey: string;
  readonly draft: Draft;
  readonly lifetime: LifetimeChoice;
  /** The save that got no answer, if there was one. A later change of this key may be that save. */
  readonly doubt?: { readonly key: Bytes; readonly original: Pair | null } | undefined;
  /** A save is on its way. Nothing can take it back, so the edit cannot be discarded. */
  readonly isSaving?: boolean;
  /** Why the last save has failed. */
  readonly error?: unknown;
  /** Where the user is typing, if the edit moves to another form. That form takes the focus. */
  readonly caret?: number | undefined;
}

/** Stands for the form that creates a key. No real key is empty. */
export const NEW_KEY = '';

export const unsavedEdits = signal<ReadonlyMap<Bytes, Edit>>(new Map());

/** Null forgets the edit of this key. */
export function setUnsavedEdit(key: Bytes, edit: Edit | null): void {
  const edits = new Map(unsavedEdits.peek());
  if (edit === null) edits.delete(key);
  else edits.set(key, edit);
  unsavedEdits.value = edits;
}

/** Changes the edit of this key, if there is one. */
export function updateEdit(key: Bytes, change: Partial<Edit>): void {
  const edit = unsavedEdits.peek().get(key);
  if (edit !== undefined) setUnsavedEdit(key, { ...edit, ...change });
}

/** Asks whether these edits may be forgotten. It promises no more than the page can do. */
export function mayDiscard(edits: readonly Edit[]): boolean {
  if (edits.some(({ isSaving }) => isSaving)) {
    showToast(t('A save is on its way, and cannot be taken back.'));
    return false;
  }
  const question = edits.some(({ doubt }) => doubt !== undefined)
    ? 'Your save got no answer, so your text may be stored. Close the editor anyway?'
    : 'Discard your changes?';
  return edits.length === 0 || confirm(t(question));
}

/** Asks, and then forgets all edits. Returns false if the user wants to keep them. */
export function discardEdits(): boolean {
  if (!mayDiscard([...unsavedEdits.value.values()])) return false;
  unsavedEdits.value = new Map();
  return true;
}

/** Makes the browser ask before it reloads or leaves a page with unsaved edits. */
export function guardUnsavedEdits(): void {
  addEventListener('beforeunload', (event) => {
    if (unsavedEdits.value.size > 0) event.preventDefault();
  });
}

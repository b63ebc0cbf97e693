/**
 * What the user has typed in the editor, and has not saved. It is kept outside the components, so no way of leaving the
 * editor loses it. Values may be secrets, so it is kept only in memory.
 */
import { signal } from '@preact/signals';
import type { Bytes } from '../data/bytes.js';
import type { Pair } from '../data/key-store.js';
import type { LineEnd } from '../data/line-ends.js';
import { t } from '../texts/translations.js';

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

interface Edit {
  /** The key and its value when the editing began or was last saved, or null for a new key. */
  readonly original: Pair | null;
  readonly typedKey: string;
  readonly draft: Draft;
  readonly lifetime: LifetimeChoice;
  /** The save that got no answer, if there was one. A later change of this key may be that save. */
  readonly doubt: { readonly key: Bytes; readonly original: Pair | null } | undefined;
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

/** Asks, and then forgets all edits. Returns false if the user wants to keep them. */
export function discardEdits(): boolean {
  if (unsavedEdits.value.size > 0 && !confirm(t('Discard your changes?'))) return false;
  unsavedEdits.value = new Map();
  return true;
}

/** Makes the browser ask before it reloads or leaves a page with unsaved edits. */
export function guardUnsavedEdits(): void {
  addEventListener('beforeunload', (event) => {
    if (unsavedEdits.value.size > 0) event.preventDefault();
  });
}

/** What the user has chosen in the data browser. It stays while another view is open. */
import { computed, effect, signal } from '@preact/signals';
import type { Bytes } from '../data/bytes.js';
import type { Unfolding } from '../data/rows.js';
import { LiveSource } from '../sources/live-source.js';
import { source } from './store.js';

export type Tab = 'keys' | 'leases' | 'members' | 'users' | 'alarms' | 'replicas' | 'files';

const FOLDED: Unfolding = { isOpen: new Map(), starts: new Map() };

export const tab = signal<Tab>('keys');
export const searched = signal('');
export const unfolding = signal(FOLDED);
/** Null: none. */
export const openKey = signal<Bytes | null>(null);
/** The beginning of the key that the user is about to create; null: none. */
export const newKey = signal<Bytes | null>(null);
/** Increases with each change that this page makes, so that the views show it at once. */
export const changesMade = signal(0);

/** Null in the playground. */
export const live = computed(() => (source.value instanceof LiveSource ? source.value : null));

/** Null: the data can't be changed from this page. */
export const writer = computed(() => (live.value?.cannotChange === null ? live.value.store : null));

/** The editor has a value that is not saved. */
export const hasDraft = signal(false);

export function showKey(key: Bytes | null): void {
  tab.value = 'keys';
  newKey.value = null;
  openKey.value = key;
}

/** Another source, or another user, has other keys. */
export const viewer = computed(
  () => `${source.value?.kind ?? ''} ${live.value?.api.login.value?.name ?? ''}`,
);

effect(() => {
  if (viewer.value === ' ') return;
  unfolding.value = FOLDED;
  searched.value = '';
  showKey(null);
});

/**
 * What the user has chosen in the data browser: the tab, the search, the open folders and the open key. These are
 * signals outside the components, so that they stay while another view is open.
 */
import { computed, effect, signal, untracked } from '@preact/signals';
import type { Bytes } from '../data/bytes.js';
import { isCovered, type KeyRange } from '../data/key-store.js';
import type { Expansion } from '../data/rows.js';
import { LiveSource } from '../sources/live-source.js';
import { parseKeyAddress } from './key-address.js';
import { source } from './store.js';
import { keptForViewer, viewer } from './viewer.js';

export type Tab =
  | 'keys'
  | 'changes'
  | 'leases'
  | 'members'
  | 'users'
  | 'alarms'
  | 'replicas'
  | 'files';

const COLLAPSED: Expansion = { isOpen: new Map(), starts: new Map() };

export const tab = signal<Tab>('keys');
export const searchInput = keptForViewer('');
export const expansion = keptForViewer(COLLAPSED);
/** Values may be secrets, so tables, logs and files show them only on request. An open key shows its own. */
export const showsValues = signal(false);
/** The values that the user has set in the Cluster view, as `KEY=VALUE`. They were on the screen, so logs show them. */
export const typedPairs = new Set<string>();
export const selectedKey = signal<Bytes | null>(null);
/** The prefix of the key that the user is creating, or null while that form is closed. */
export const newKeyPrefix = signal<Bytes | null>(null);
/** Increases with each change that this dashboard makes, so that the views show it at once. */
export const writeCount = signal(0);

/** The running cluster, or null if another source is open. */
export const live = computed(() => (source.value instanceof LiveSource ? source.value : null));

/** Whether logs and files hide their values. Those of the playground and the lessons are there to be read. */
export const hidesLiveValues = computed(() => live.value !== null && !showsValues.value);

/** The client that writes keys, or null if this dashboard may not change them. */
export const writer = computed(() =>
  live.value?.dataReadOnlyReason === null ? live.value.store : null,
);

/** What the user's roles allow to write, or null if no limit is known. The cluster still checks each write. */
export const writableRanges = signal<readonly KeyRange[] | null>(null);

export const mayWrite = (range: KeyRange): boolean =>
  writableRanges.value === null || isCovered(range, writableRanges.value);

export function showKey(key: Bytes | null): void {
  tab.value = 'keys';
  newKeyPrefix.value = null;
  selectedKey.value = key;
}

let hasHadViewer = false;

// Another viewer sees other keys.
effect(() => {
  if (viewer.value.trim() === '') return;
  untracked(() => {
    showsValues.value = false;
    writableRanges.value = null;
    // The key in the address stays open, so that a link works after a login. A reload keeps its tab.
    const key = live.value === null ? null : parseKeyAddress(location.hash);
    if (key !== null || hasHadViewer) showKey(key);
    hasHadViewer = true;
  });
});

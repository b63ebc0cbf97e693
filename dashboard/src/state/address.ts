/** Keeps the browser's address equal to the open lesson or key, so that reload, Back and a shared link work. */
import { batch, computed, effect } from '@preact/signals';
import type { Source } from '../sources/source.js';
import { language } from '../texts/translations.js';
import { dashboardUrl } from './commands.js';
import { live, selectedKey, tab, type Tab } from './data.js';
import { formatKeyAddress } from './key-address.js';
import { lesson, seesCluster, showsDetails, source, view, type View } from './store.js';

/** The address of what is shown, from its `#` on. It is empty outside the lessons. */
export const lessonAddress = computed(() => {
  if (view.value === 'lessons') return `#lessons&lang=${language.value}`;
  if (lesson.value === null || view.value !== 'cluster') return '';
  const { definition, stepIndex, ruleOff } = lesson.value;
  const rule = definition.rule !== null && !ruleOff ? '&rule=on' : '';
  return `#lesson=${definition.link ?? definition.name}&step=${stepIndex + 1}${rule}&lang=${language.value}`;
});

/** It is empty unless a key of the running cluster is shown. */
export const keyAddress = computed(() => {
  const key = selectedKey.value;
  const showsKeys = (view.value === 'data' || !seesCluster.value) && tab.value === 'keys';
  return live.value !== null && showsKeys && key !== null ? formatKeyAddress(key) : '';
});

const shownAddress = computed(() => lessonAddress.value || keyAddress.value);

/** True while the dashboard follows the browser's address. A new entry in the history would then defeat Back. */
let isFollowing = false;

export function followAddress(change: () => void): void {
  isFollowing = true;
  try {
    batch(change);
  } finally {
    isFollowing = false;
  }
}

const LANGUAGE_PART = /&lang=\w+/;
const withoutLanguage = (address: string): string => address.replace(LANGUAGE_PART, '');

/** What the page notes in an entry of the browser's history. An address that the user has entered has no note. */
interface Note {
  readonly view: View;
  readonly tab: Tab;
  readonly showsDetails: boolean;
  /** Identifies the source that was open. */
  readonly sourceId: number;
}

const sourceIds = new WeakMap<Source, number>();

function identify(open: Source | null): number {
  if (open === null) return 0;
  // A note outlives a reload, so a counter would give its number to another source.
  if (!sourceIds.has(open)) sourceIds.set(open, Math.random());
  return sourceIds.get(open) ?? 0;
}

const readNote = (): Note | null => history.state as Note | null;

export function markEntry(): void {
  const note: Note = {
    view: view.peek(),
    tab: tab.peek(),
    showsDetails: showsDetails.peek(),
    sourceId: identify(source.peek()),
  };
  history.replaceState(note, '');
}

/** Whether Back or Forward has led to an entry that was made for this source. It may have gone on since. */
export const isEntryOf = (open: Source | null): boolean =>
  open !== null && readNote()?.sourceId === identify(open);

/** Back and Forward change the place, and not the language. So an entry that the page has made gets the current one. */
export function updateLanguageOfEntry(): void {
  if (readNote() === null) return;
  const address = location.hash.replace(LANGUAGE_PART, `&lang=${language.value}`);
  history.replaceState(history.state, '', dashboardUrl() + address);
}

/** Makes a reload open the same view and tab. Call it once, at startup. */
export function keepPlace(): void {
  const note = readNote();
  if (note !== null) {
    // The lessons have addresses of their own.
    if (note.view !== 'lessons') view.value = note.view;
    tab.value = note.tab;
    showsDetails.value = note.showsDetails;
  }
  effect(() => {
    // Reading the signals subscribes to them.
    for (const each of [view, tab, showsDetails]) each.valueOf();
    // By then, a change that has its own address has its own entry too.
    queueMicrotask(markEntry);
  });
}

/** Adds an entry to the browser's history for each step and each key that the user goes to. */
export function recordAddresses(): void {
  // A subscription also reports the current value, which must not replace the address that the user has opened.
  followAddress(() =>
    shownAddress.subscribe((address) => {
      if (isFollowing || address === location.hash) return;
      const isNewPlace = withoutLanguage(address) !== withoutLanguage(location.hash);
      history[isNewPlace ? 'pushState' : 'replaceState'](null, '', dashboardUrl() + address);
      markEntry();
    }),
  );
}

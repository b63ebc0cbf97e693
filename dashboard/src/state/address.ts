/** Keeps the browser's address equal to the open lesson or key, so that reload, Back and a shared link work. */
import { batch, computed } from '@preact/signals';
import { language } from '../texts/translations.js';
import { dashboardUrl } from './commands.js';
import { live, selectedKey, tab } from './data.js';
import { formatKeyAddress } from './key-address.js';
import { lesson, seesCluster, view } from './store.js';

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

/** Adds an entry to the browser's history for each step and each key that the user goes to. */
export function recordAddresses(): void {
  // A subscription also reports the current value, which must not replace the address that the user has opened.
  followAddress(() =>
    shownAddress.subscribe((address) => {
      if (!isFollowing && address !== location.hash)
        history.pushState(null, '', dashboardUrl() + address);
    }),
  );
}

/** Runs the shortcuts of shortcuts.ts, which let a lecturer work without the mouse. They rest while the user types. */
import { offeredShortcuts } from './shortcuts.js';
import { isHelpOpen } from './state/store.js';

export function listenToKeys(): void {
  addEventListener('keydown', (event) => {
    const { target, key, shiftKey } = event;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (target instanceof HTMLElement && consumesKey(target, key)) {
      if (key === 'Escape') target.blur();
      return;
    }
    const name = shiftKey && key.startsWith('Arrow') ? `⇧${key}` : key;
    const shortcut = offeredShortcuts().find(({ keys }) => keys.includes(name));
    // A dialog hides the rest of the dashboard. The browser closes it on Escape.
    const isCovered = isHelpOpen.value || document.querySelector('dialog[open]') !== null;
    if (key === '?') isHelpOpen.value = !isHelpOpen.value;
    else if (isCovered || shortcut === undefined) return;
    else shortcut.run(name);
    event.preventDefault();
  });
  // Remove the focus after a mouse click (`detail > 0`). Otherwise the space key would press the button again.
  addEventListener('click', ({ target, detail }) => {
    if (detail === 0 || !(target instanceof Element)) return;
    target.closest('button')?.blur();
    // A label gives the focus to its box only after this event.
    const box = target.closest('label')?.querySelector<HTMLElement>('[type=checkbox]');
    if (box) setTimeout(() => box.blur());
  });
}

/** Whether the focused element uses the key itself: to type, to press a button, or to move a slider. */
function consumesKey(target: HTMLElement, key: string): boolean {
  const isArrow = key.startsWith('Arrow');
  if (target instanceof HTMLInputElement && target.type === 'range') {
    // On the time slider (`.track`), the arrow keys keep their shortcuts, which step through the history.
    return isArrow && target.closest('.track') === null;
  }
  if (target.matches('[type=checkbox]')) return key === ' ';
  if (/^(INPUT|SELECT|TEXTAREA)$/.test(target.tagName)) return true;
  return target instanceof HTMLButtonElement && key === ' ';
}

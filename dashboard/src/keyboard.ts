/** Keyboard shortcuts for frequent actions. They are ignored while the user types. */
import {
  applyAction,
  cursor,
  forkHere,
  forkLive,
  frame,
  goLive,
  isHelpOpen,
  isPresenting,
  kind,
  say,
  seesCluster,
  selected,
  shiftCursor,
  shiftEvent,
  shiftSpeed,
  togglePlay,
  view,
} from './state/store.js';
import { confirmed } from './views/actions.js';
import { mayBeLost } from './views/labels.js';
import { t } from './views/translations.js';

export function listenToKeys(): void {
  addEventListener('keydown', (event) => {
    const { target, key, shiftKey } = event;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (target instanceof HTMLElement && isItsOwn(target, key)) {
      if (key === 'Escape') target.blur();
      return;
    }
    // The help dialog hides the rest of the page.
    if (isHelpOpen.value && key !== '?' && key !== 'Escape') return;
    // Among the data, a stray key must not stop a node.
    if ((view.value === 'data' || !seesCluster.value) && key !== '?') return;
    if (shiftKey && key.startsWith('Arrow')) shiftEvent(key === 'ArrowLeft' ? -1 : 1);
    else if (!press(key)) return;
    event.preventDefault();
  });
  // Remove the focus after a mouse click. Otherwise the space key would press the same button again.
  addEventListener('click', ({ target, detail }) => {
    if (detail > 0 && target instanceof Element) target.closest('button')?.blur();
  });
}

/** Whether the focused element uses the key itself: to type, to press a button, or to move a slider. */
function isItsOwn(target: HTMLElement, key: string): boolean {
  const isArrow = key.startsWith('Arrow');
  if (target instanceof HTMLInputElement && target.type === 'range') {
    // The time slider is the exception: there, the arrow keys move by frames.
    return isArrow && target.closest('.track') === null;
  }
  if (/^(INPUT|SELECT|TEXTAREA)$/.test(target.tagName)) return true;
  return target instanceof HTMLButtonElement && key === ' ';
}

/** Drops the next message to arrive. If a node is selected, only its messages count. */
function dropNext(): void {
  const node = selected.value;
  const flights = frame.value?.status.flights ?? [];
  const [next] = flights
    .filter((flight) => mayBeLost(flight) && (node === 0 || flight.to === node))
    .sort((one, other) => one.dueMs - other.dueMs);
  if (next === undefined) say(t('no Raft message is in flight to this node'));
  else void applyAction({ type: 'drop', flight: next.flight });
}

/** Returns false if the key has no function. */
function press(key: string): boolean {
  const node = selected.value;
  const member = frame.value?.status.members.find((each) => each.node === node);
  if (/^[1-7]$/.test(key)) {
    const chosen = frame.value?.status.members[Number(key) - 1];
    if (chosen !== undefined) selected.value = chosen.node === node ? 0 : chosen.node;
    return true;
  }
  if (member !== undefined && onNode(key, node, member.state === 'down')) return true;
  return onAll(key);
}

function onNode(key: string, node: number, isDown: boolean): boolean {
  switch (key) {
    case 's':
      void confirmed(isDown ? { type: 'start', node } : { type: 'stop', node });
      return true;
    case 'r':
      void confirmed({ type: isDown ? 'start' : 'stop', node });
      return true;
    case 'k':
      void confirmed({ type: 'kill', node });
      return true;
    case 't':
      void applyAction({ type: 'expire', node, timer: 'election' });
      return true;
    case 'x':
      void confirmed({ type: 'isolate', node });
      return true;
    default:
      return false;
  }
}

function onAll(key: string): boolean {
  switch (key) {
    case ' ':
      togglePlay();
      return true;
    case 'ArrowLeft':
      shiftCursor(-1);
      return true;
    case 'ArrowRight':
      shiftCursor(1);
      return true;
    case '[':
      shiftSpeed(-1);
      return true;
    case ']':
      shiftSpeed(1);
      return true;
    case 'd':
      if (kind.value === 'playground') dropNext();
      return true;
    case 'a':
      if (kind.value === 'playground') void applyAction({ type: 'align-timers' });
      return true;
    case 'p':
      isPresenting.value = !isPresenting.value;
      return true;
    case 'w':
      document.getElementById('key')?.focus();
      return true;
    case 'f':
      if (kind.value === 'live') void forkLive();
      else if (cursor.value !== null) void forkHere();
      return true;
    case 'l':
      goLive();
      return true;
    case '?':
      isHelpOpen.value = !isHelpOpen.value;
      return true;
    case 'Escape':
      if (isHelpOpen.value) isHelpOpen.value = false;
      else if (selected.value !== 0) selected.value = 0;
      else isPresenting.value = false;
      return true;
    default:
      return false;
  }
}

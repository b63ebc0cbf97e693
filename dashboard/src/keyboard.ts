/**
 * The dashboard's keyboard shortcuts, which let a lecturer work without the mouse. They are ignored while the user
 * types. The help dialog lists them.
 */
import { NO_NODE } from './sources/source.js';
import { applyAction, forkLive } from './state/commands.js';
import { goBackward, goForward } from './state/lesson-navigation.js';
import {
  forkHere,
  goLive,
  shiftCursor,
  shiftEvent,
  shiftSpeed,
  togglePlay,
} from './state/playback.js';
import {
  cursor,
  frame,
  isHelpOpen,
  isPresenting,
  lesson,
  sourceKind,
  seesCluster,
  selectedNode,
  showToast,
  view,
} from './state/store.js';
import { t } from './texts/translations.js';
import { isDroppable } from './views/labels.js';

/** A presenter's remote control sends PageDown and PageUp. */
const LESSON_KEYS: Readonly<Record<string, typeof goForward>> = {
  ArrowRight: goForward,
  PageDown: goForward,
  ArrowLeft: goBackward,
  PageUp: goBackward,
};

export function listenToKeys(): void {
  addEventListener('keydown', (event) => {
    const { target, key, shiftKey } = event;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (target instanceof HTMLElement && consumesKey(target, key)) {
      if (key === 'Escape') target.blur();
      return;
    }
    // The help dialog hides the rest of the dashboard.
    if (isHelpOpen.value && key !== '?' && key !== 'Escape') return;
    // In the data browser, a key that is pressed by mistake must not stop a node.
    if ((view.value === 'data' || !seesCluster.value) && key !== '?') return;
    const direction = key === 'ArrowLeft' ? -1 : 1;
    const isSideways = key === 'ArrowLeft' || key === 'ArrowRight';
    const move = view.value === 'cluster' ? LESSON_KEYS[key] : undefined;
    if (move !== undefined && lesson.value !== null) move(lesson.value);
    else if (isSideways && shiftKey) shiftEvent(direction);
    else if (!handleKey(key)) return;
    event.preventDefault();
  });
  // Remove the focus after a mouse click (`detail > 0`). Otherwise the space key would press the button again.
  addEventListener('click', ({ target, detail }) => {
    if (detail > 0 && target instanceof Element) target.closest('button')?.blur();
  });
}

/** Whether the focused element uses the key itself: to type, to press a button, or to move a slider. */
function consumesKey(target: HTMLElement, key: string): boolean {
  const isArrow = key.startsWith('Arrow');
  if (target instanceof HTMLInputElement && target.type === 'range') {
    // On the time slider (`.track`), the arrow keys keep their shortcuts, which step through the history.
    return isArrow && target.closest('.track') === null;
  }
  if (/^(INPUT|SELECT|TEXTAREA)$/.test(target.tagName)) return true;
  return target instanceof HTMLButtonElement && key === ' ';
}

/** Drops the Raft message in flight that would arrive next: at the selected node, or else at any node. */
function dropNextMessage(): void {
  const node = selectedNode.value;
  const flights = frame.value?.status.flights ?? [];
  const [next] = flights
    .filter((flight) => isDroppable(flight) && (node === NO_NODE || flight.to === node))
    .sort((a, b) => a.dueMs - b.dueMs);
  if (next === undefined) showToast(t('no Raft message is in flight to this node'));
  else void applyAction({ type: 'drop', flight: next.flight });
}

/** Runs the shortcut of a key. Like the two functions below, it returns false if the key has none. */
function handleKey(key: string): boolean {
  const node = selectedNode.value;
  const member = frame.value?.status.members.find((each) => each.node === node);
  if (/^[1-7]$/.test(key)) {
    const chosen = frame.value?.status.members[Number(key) - 1];
    if (chosen !== undefined) selectedNode.value = chosen.node === node ? NO_NODE : chosen.node;
    return true;
  }
  if (member !== undefined && handleNodeKey(key, node, member.state === 'down')) return true;
  return handleGlobalKey(key);
}

function handleNodeKey(key: string, node: number, isDown: boolean): boolean {
  switch (key) {
    case 's':
    case 'r':
      void applyAction({ type: isDown ? 'start' : 'stop', node });
      return true;
    case 'k':
      void applyAction({ type: 'kill', node });
      return true;
    case 't':
      void applyAction({ type: 'expire', node, timer: 'election' });
      return true;
    case 'x':
      void applyAction({ type: 'isolate', node });
      return true;
    default:
      return false;
  }
}

function handleGlobalKey(key: string): boolean {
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
      if (sourceKind.value === 'playground') dropNextMessage();
      return true;
    case 'a':
      if (sourceKind.value === 'playground') void applyAction({ type: 'align-timers' });
      return true;
    case 'p':
      isPresenting.value = !isPresenting.value;
      return true;
    case 'w':
      document.getElementById('key')?.focus();
      return true;
    case 'f':
      if (sourceKind.value === 'live') void forkLive();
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
      else if (selectedNode.value !== NO_NODE) selectedNode.value = NO_NODE;
      else isPresenting.value = false;
      return true;
    default:
      return false;
  }
}

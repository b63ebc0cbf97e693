/**
 * The keys that each view takes. A key that its view does not list does nothing, so a shortcut acts only on what is on
 * the screen. keyboard.ts runs these shortcuts, and the help dialog lists them.
 */
import { NO_NODE, type Action } from './sources/source.js';
import { applyAction, forkLive } from './state/commands.js';
import { stepBackward, stepForward } from './state/lesson-navigation.js';
import {
  forkHere,
  goLive,
  shiftCursor,
  shiftEvent,
  shiftSpeed,
  togglePlay,
} from './state/playback.js';
import {
  controlsNodes,
  cursor,
  frame,
  isPresenting,
  lesson,
  selectedNode,
  showToast,
  sourceKind,
  type View,
} from './state/store.js';
import { t, type Text } from './texts/translations.js';
import { isDroppable } from './views/labels.js';
import { currentView } from './views/shell/header.js';

interface Shortcut {
  /** The values of `KeyboardEvent.key`. An arrow with Shift begins with `⇧`. */
  readonly keys: readonly string[];
  /** How the help shows the keys. The default is the first key. */
  readonly label?: string;
  readonly description: Text;
  readonly isOffered?: () => boolean;
  readonly run: (key: string) => unknown;
}

const directionOf = (key: string): -1 | 1 => (/Left|Up|\[/.test(key) ? -1 : 1);
const members = () => frame.value?.status.members ?? [];
const isPlayground = (): boolean => sourceKind.value === 'playground';

const PLAYBACK: readonly Shortcut[] = [
  { keys: [' '], label: 'space', description: 'play or pause', run: togglePlay },
  {
    keys: ['[', ']'],
    label: '[ ]',
    description: 'decrease or increase the playback speed',
    run: (key) => shiftSpeed(directionOf(key)),
  },
];

const TIME: readonly Shortcut[] = [
  ...PLAYBACK,
  {
    keys: ['ArrowLeft', 'ArrowRight'],
    label: '← →',
    description:
      'step back or forward in time; at the end of the timeline, the playground runs its next event',
    run: (key) => shiftCursor(directionOf(key)),
  },
  {
    keys: ['⇧ArrowLeft', '⇧ArrowRight'],
    label: '⇧← ⇧→',
    description: 'jump to the previous or next event',
    run: (key) => shiftEvent(directionOf(key)),
  },
  { keys: ['l'], description: 'jump to the end of the timeline', run: goLive },
];

const PRESENTATION: readonly Shortcut[] = [
  {
    keys: ['p'],
    description: 'presentation mode: a larger view, for a lecture hall',
    run: () => (isPresenting.value = !isPresenting.value),
  },
  {
    keys: ['Escape'],
    label: 'esc',
    description: 'close this help, or clear the selection',
    run: () => {
      if (selectedNode.value !== NO_NODE && currentView() === 'cluster')
        selectedNode.value = NO_NODE;
      else isPresenting.value = false;
    },
  },
];

const CLUSTER: readonly Shortcut[] = [
  {
    keys: ['1', '2', '3', '4', '5', '6', '7'],
    label: '1 … 7',
    description: 'select a node',
    run: (key) => {
      const node = members()[Number(key) - 1]?.node;
      if (node !== undefined) selectedNode.value = node === selectedNode.value ? NO_NODE : node;
    },
  },
  onSelectedNode(['s', 'r'], 'start or stop the selected node', (node, isDown) => ({
    type: isDown ? 'start' : 'stop',
    node,
  })),
  onSelectedNode(['k'], 'kill the selected node', (node) => ({ type: 'kill', node })),
  onSelectedNode(['t'], 'trigger an election timeout on the selected node', (node) => ({
    type: 'expire',
    node,
    timer: 'election',
  })),
  onSelectedNode(['x'], 'isolate the selected node from the other nodes', (node) => ({
    type: 'isolate',
    node,
  })),
  {
    keys: ['d'],
    description: 'drop the next Raft message (if a node is selected, the next one to that node)',
    isOffered: isPlayground,
    run: dropNextMessage,
  },
  {
    keys: ['a'],
    description: 'align all election timers, to cause a split vote',
    isOffered: isPlayground,
    run: () => applyAction({ type: 'align-timers' }),
  },
  { keys: ['w'], description: 'write a key', run: () => document.getElementById('key')?.focus() },
  {
    keys: ['f'],
    description: 'resume the playground from the selected time, or copy the live cluster into it',
    run: () => (sourceKind.value === 'live' ? forkLive() : cursor.value !== null && forkHere()),
  },
];

/** A presenter's remote control sends PageDown and PageUp. Only a button leaves the lessons. */
const LESSON_STEPS: Shortcut = {
  keys: ['ArrowLeft', 'ArrowRight', 'PageUp', 'PageDown'],
  label: '← →',
  description: 'previous or next step of a lesson',
  run: (key) => lesson.value && (directionOf(key) < 0 ? stepBackward : stepForward)(lesson.value),
};

const SHORTCUTS: Readonly<Record<View | 'lesson', readonly Shortcut[]>> = {
  cluster: [...TIME, ...CLUSTER, ...PRESENTATION],
  metrics: [...TIME, ...PRESENTATION],
  lessons: PRESENTATION,
  lesson: [LESSON_STEPS, ...PLAYBACK, ...PRESENTATION],
  data: [],
};

/** The shortcuts of what is on the screen. */
export function offeredShortcuts(): readonly Shortcut[] {
  const shown = currentView() === 'cluster' && lesson.value !== null ? 'lesson' : currentView();
  return SHORTCUTS[shown].filter(({ isOffered }) => isOffered?.() ?? true);
}

function onSelectedNode(
  keys: readonly string[],
  description: Text,
  toAction: (node: number, isDown: boolean) => Action,
): Shortcut {
  const run = (): void => {
    const member = members().find(({ node }) => node === selectedNode.value);
    if (member !== undefined) void applyAction(toAction(member.node, member.state === 'down'));
  };
  return { keys, description, isOffered: () => controlsNodes.value, run };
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

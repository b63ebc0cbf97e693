/**
 * The state that all views share, as Preact signals: the open source, its history, and what the user has selected. A
 * component that reads a signal is drawn again when it changes. commands.ts and playback.ts change this state.
 */
import { computed, signal } from '@preact/signals';
import type { FeedLine, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import type { CallStatus, Start } from '#simulator/playground/index.js';
import { LiveSource } from '../sources/live-source.js';
import type { LessonStep } from '../sources/messages.js';
import { NO_NODE, type Frame, type Source } from '../sources/source.js';
import { t } from '../texts/translations.js';
import { findLeader, isSimulated } from './consistent-view.js';
import { statusAt } from './elections.js';
import type { LessonSource } from './lessons.js';
import { findCell, type CellState } from './log-columns.js';
import type { Playback } from './playback-state.js';
import { Timeline } from './timeline.js';
import { isUnknown } from './unknown-status.js';

export type View = 'cluster' | 'data' | 'metrics' | 'lessons';

/** This speed is slow enough to see the messages between nodes. */
export const PLAYGROUND_SPEED = 0.5;
export const STANDARD_START: Start = { seed: 7, nodes: 3 };

/** How many frames `statusAt` looks ahead, because the proxy notices a stopped process late. */
const LOOKAHEAD_FRAMES = 5;

const NO_RULES: readonly string[] = [];

export const timeline = new Timeline();
export const source = signal<Source | null>(null);
export const sourceKind = computed(() => source.value?.kind ?? null);
export const timelineVersion = signal(0);
export const playback = signal<Playback>({
  shows: 'present',
  isPlaying: true,
  speed: PLAYGROUND_SPEED,
});
/** The selected time in the past, in ms on the source's clock. While it is null, the newest frame is shown. */
export const cursor = computed(() =>
  playback.value.shows === 'present' ? null : playback.value.cursorMs,
);
/** The scene that a replay shows now. */
export const scene = computed(() => {
  const state = playback.value;
  return state.shows === 'replay' ? state.scenes[state.sceneIndex] : undefined;
});
export const isPlaying = computed(() => playback.value.isPlaying);
export const speed = computed(() => playback.value.speed);
export const sourceError = signal<string | null>(null);
/** For how many ms the running cluster has been silent, or null while it sends data. */
export const silentMs = signal<number | null>(null);
/** Why a file or a link could not be opened. It stays until the user closes it, or opens another one. */
export const fileError = signal<string | null>(null);
export const toast = signal<string | null>(null);
export const view = signal<View>('cluster');
export const selectedNode = signal<number>(NO_NODE);
export const calls = signal<readonly CallStatus[]>([]);
export const isHelpOpen = signal(false);
/** Presentation mode: shows fewer and larger elements, for a lecture hall. */
export const isPresenting = signal(false);
/** Whether the user has asked for the details of the Cluster view. A presentation has no room for them. */
export const showsDetails = signal(false);
export const isDetailed = computed(() => showsDetails.value && !isPresenting.value);
export const isTrafficOn = signal(false);

export interface OpenLesson {
  readonly definition: LessonSource;
  /** Whether the nodes break the Raft rule that the lesson is about. */
  readonly ruleOff: boolean;
  /** Empty until the scenario has run. */
  readonly steps: readonly LessonStep[];
  /** The index of the current step, from 0. */
  readonly stepIndex: number;
}

export const lesson = signal<OpenLesson | null>(null);

/** The `sessionStorage` key of the token that allows the dashboard to see or change a running cluster. */
export const TOKEN_KEY = 'relevo-token';

/** Derives a signal from the timeline. Signals compare by identity, so a change needs a new object. */
function fromTimeline<Value>(read: () => Value) {
  return computed(() => {
    // Reading the signal subscribes to it.
    timelineVersion.valueOf();
    return read();
  });
}

export const frames = fromTimeline(() => [...timeline.frames]);
/** Sorted by time, because the events of several nodes do not arrive in order. */
export const feed = fromTimeline(() => [...timeline.lines].sort((a, b) => a.atMs - b.atMs));
export const periods = fromTimeline(() => [...timeline.periods]);

/** True if the proxy does not answer, or refuses to send updates. The newest frame is then unknown. */
export const isDisconnected = computed(() => silentMs.value !== null);

/** The frame (the status of the cluster) at the selected time, with the newest report of each node. */
const reportedFrame = computed<Frame | null>(() => {
  const all = frames.value;
  const cursorMs = cursor.value;
  if (cursorMs !== null) {
    const index = timeline.frameIndexAt(cursorMs);
    const before = all[index];
    if (before === undefined) return null;
    const later = all.slice(index + 1, index + 1 + LOOKAHEAD_FRAMES).map((each) => each.status);
    const status = statusAt(before.status, later, feed.value, cursorMs);
    return status === before.status ? before : { ...before, status };
  }
  return all.at(-1) ?? null;
});

/** The frame that the views draw. */
export const frame = computed<Frame | null>(() => {
  const reported = reportedFrame.value;
  if (reported === null) return null;
  const status = scene.value?.status ?? timeline.consistent(reported.status);
  return status === reported.status ? reported : { ...reported, status };
});

/** Whether nothing was measured at the moment that is shown. */
export const isUnmeasured = computed(() => frame.value !== null && isUnknown(frame.value.status));

/** Whether the proxy answers, but still waits for the reports of the nodes. */
export const isLoading = computed(
  () =>
    isUnmeasured.value &&
    sourceKind.value === 'live' &&
    cursor.value === null &&
    !isDisconnected.value,
);

/** The leader whose report sets the moment of the drawn logs. The playground needs none. */
export const viewpoint = computed(() => {
  const status = frame.value?.status;
  return status === undefined || isSimulated(status) ? undefined : findLeader(status);
});

/** One cell of the drawn logs. The simulator knows everything: there, a node without a status has an empty disk. */
export function drawnCell(member: MemberStatus, index: number): CellState {
  const isEmpty =
    member.status === undefined && frame.value !== null && isSimulated(frame.value.status);
  return isEmpty ? { cell: undefined, state: 'missing' } : findCell(member, index, viewpoint.value);
}

/** Whether the proxy's backend is etcd. Its members report less, so the views leave out what is unknown. */
export const isOverEtcd = computed(() => {
  const current = source.value;
  return (current instanceof LiveSource ? current.about : frame.value?.status)?.overEtcd === true;
});

/** Whether an operator has closed the running cluster for writes, by its newest status. */
export const isClosedForWrites = computed(
  () => sourceKind.value === 'live' && frames.value.at(-1)?.status.health?.isReadOnly === true,
);

/** Whether the views show the past of a running cluster. */
export const isReplay = computed(() => sourceKind.value === 'live' && cursor.value !== null);

/** Why the user cannot act on the cluster that is shown, or null if actions are allowed. */
export const readOnlyReason = computed(() =>
  isReplay.value
    ? t('This is a replay of the past. To act on the cluster, press “live” below.')
    : (source.value?.readOnlyReason ?? null),
);

/** Whether the user may stop nodes and inject faults: in the playground, and in a cluster of `npm start`. */
export const controlsNodes = computed(() => {
  const current = source.value;
  if (current === null || readOnlyReason.value !== null) return false;
  return !(current instanceof LiveSource) || current.about.processes === true;
});

/** Whether the running cluster is open without its token. The viewer then gets no keys, values or files. */
export const lacksToken = computed(
  () => source.value instanceof LiveSource && source.value.about.tokenProblem !== undefined,
);

/** False if the picture needs a token that is missing, or if the cluster has users and the viewer is not root. */
export const seesCluster = computed(
  () => !(source.value instanceof LiveSource) || source.value.about.seesCluster,
);

/** The events up to the selected time. */
export const visibleLines = computed<readonly FeedLine[]>(() => {
  const cursorMs = cursor.value;
  return cursorMs === null ? feed.value : feed.value.filter(({ atMs }) => atMs <= cursorMs);
});

export const names = computed<ReadonlyMap<number, string>>(() => {
  const members = frame.value?.status.members ?? [];
  return new Map(members.map(({ node, name }) => [node, name]));
});

/** Unlike `names`, it also has the nodes that were removed before the shown moment, or added after it. */
export const allNames = fromTimeline(() => timeline.names);

/** The rules of Raft that the shown cluster breaks. */
export const rulesOff = computed(() => frame.value?.rulesOff ?? NO_RULES);

export function nodeName(node: number): string {
  return allNames.value.get(node) ?? `#${node}`;
}

const TOAST_MS = 6_000;
let toastTimer: ReturnType<typeof setTimeout> | undefined;

export function showToast(text: string): void {
  toast.value = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => (toast.value = null), TOAST_MS);
}

/**
 * A source is where the dashboard's data comes from: a running cluster, the playground (a simulated cluster) or a
 * recording. All three implement the interface in this file, so the views need not know which one is open.
 */
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import type {
  Action,
  CallStatus,
  ForkedNode,
  Moment,
  Script,
} from '#simulator/playground/index.js';
import type { Bytes } from '../data/bytes.js';
import type { KeyStore, Pair } from '../data/key-store.js';
import type { LessonStep, NodeValues } from './messages.js';

/** Node ids begin at 1. */
export const NO_NODE = 0;

/** The state of the cluster at one moment. */
export interface Frame {
  readonly status: ClusterStatus;
  /** The position in the playground's script (its recorded actions). Other sources have none. */
  readonly moment?: Moment;
  readonly values?: NodeValues;
  /** The rules of Raft that the simulated nodes break. */
  readonly rulesOff?: readonly string[];
  /** Frames before this one were removed to save memory. That time was measured, so it is no gap. */
  readonly followsThinning?: true;
}

export interface ActionAnswer {
  readonly ok: boolean;
  readonly reason?: string;
  /** The value that a `get` has found, or null if the key does not exist. */
  readonly value?: string | null;
  readonly servedBy?: string;
  /** Only a running cluster tells the revision. */
  readonly revision?: number;
  /** Whether a `delete` has found the key, or whether a compare-and-swap has written it. */
  readonly succeeded?: boolean;
}

/** One page of the keys with a prefix, as one node has them. */
export interface ReplicaKeys {
  /** The number of keys with the prefix, from the beginning of the page on. */
  readonly count: number;
  readonly pairs: readonly Pick<Pair, 'key' | 'modRevision'>[];
}

export interface DataFile {
  readonly path: string;
  readonly bytes: number;
}

/** The lines that begin at or after an offset in bytes, or those that end at or before it. */
export type Place = { readonly from: number } | { readonly before: number };

/** Whole lines of a file, from the offset `start` to before `end`. The file has `bytes` (server/file-parts.ts). */
export interface FilePart {
  readonly text: string;
  readonly start: number;
  readonly end: number;
  readonly bytes: number;
}

/** What a source reports. A line is one event in the cluster, and a call is a user's request in the playground. */
export interface SourceEvents {
  /** Each frame is newer than all before, except after `restarted`. */
  frame(frame: Frame): void;
  /** Adds frames from before the first one, oldest first. */
  past?(frames: readonly Frame[]): void;
  lines(lines: readonly FeedLine[]): void;
  /** A new history begins. Discard all frames and lines. */
  restarted(): void;
  /** The history after this time was replaced. Discard everything later. */
  forked(atMs: number): void;
  /** Reports the age in ms of a frame that may be out of date, or null when the newest frame is current again. */
  silence(ms: number | null): void;
  /** Nothing is known about the time from the newest frame until `atMs`. */
  unknown?(atMs: number): void;
  /** Shows an error to the user. Null removes it. */
  error(text: string | null): void;
  calls(calls: readonly CallStatus[]): void;
  /** The proxy no longer accepts the token or the login, or now needs one. */
  accessEnded(): void;
  /** Reports the steps of a lesson, once the worker has run it. */
  lesson?(steps: readonly LessonStep[]): void;
  stepEnded?(): void;
}

export interface Source {
  readonly kind: 'live' | 'playground' | 'recording';
  /** Whether keys and values may be those of a real cluster, and so may be secrets. */
  readonly hasRealData: boolean;
  /** Why the user cannot change anything here, or null if actions are allowed. */
  readonly readOnlyReason: string | null;
  applyAction(action: Action): Promise<ActionAnswer>;
  /** The keys for the data browser. A recording has none. */
  readonly store: KeyStore | null;
  /** Lists the keys from `from` on. If that is empty, it begins with the first key that has the prefix. */
  keys(node: number, prefix: string, from: Bytes): Promise<ReplicaKeys>;
  files(node: number): Promise<readonly DataFile[]>;
  readFile(node: number, path: string, place: Place): Promise<FilePart>;
  /** Ends the events. */
  close(): void;
}

/** A source whose time can be paused and rewound. */
export interface Playable extends Source {
  readonly kind: 'playground';
  /** Sets the speed, in simulated ms per real ms. 0 pauses. */
  play(speed: number): void;
  /** Runs only the next event. */
  step(): void;
  playStep(step: LessonStep): void;
  /** Lets the cluster run freely from here, without the rest of the lesson. */
  leaveLesson(): void;
  /** Discards everything after this moment, and continues from there. */
  forkAt(moment: Moment): Promise<void>;
  /** Returns the run up to this moment. Null stands for the present. */
  script(
    moment: Moment | null,
  ): Promise<{ readonly script: Script; readonly link: string; readonly hash: string }>;
}

export type { Action, CallStatus, ForkedNode, Script };

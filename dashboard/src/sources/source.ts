/** The sources of the dashboard's data: a running cluster, the playground or a recording. All have the same interface. */
import type { ClusterStatus, FeedLine } from '../../../proto/generated/relevo/v1/status.js';
import type {
  Act,
  CallStatus,
  ForkedNode,
  Moment,
  Script,
} from '../../../simulator/playground/index.js';
import type { LessonStep, Place } from './messages.js';

/** The state of the cluster at one moment. */
export interface Frame {
  readonly status: ClusterStatus;
  /** Only in the playground: the position in its script. */
  readonly moment?: Moment;
}

export interface ActAnswer {
  readonly ok: boolean;
  readonly reason?: string;
  /** For `get`: the value; null: the key does not exist. */
  readonly value?: string | null;
  readonly revision?: number;
  readonly servedBy?: string;
  /** For `delete`: whether the key existed. For a compare: whether the comparison held. */
  readonly succeeded?: boolean;
}

export interface ShownPair {
  readonly key: string | null;
  readonly value: string | null;
  readonly modRevision: number;
  /** 0: the key was deleted. */
  readonly version: number;
}

/** How many changes of a key are shown. */
export const CHANGES_SHOWN = 20;

/** What happened to a key. */
export interface ShownHistory {
  /** It is complete from `from` up to `revision`. Older changes are compacted. */
  readonly revision: number;
  readonly from: number;
  /** The newest first. */
  readonly versions: readonly ShownPair[];
  /** Null: the key has no lease, or the source does not know the time. Times are in seconds. */
  readonly lease: {
    /** In decimal. */
    readonly lease: string;
    readonly ttl: number;
    readonly grantedTtl: number;
  } | null;
}

export interface ShownFile {
  readonly path: string;
  readonly bytes: number;
}

export interface SourceEvents {
  /** Each frame is newer than all before, except after `restarted`. */
  frame(frame: Frame): void;
  lines(lines: readonly FeedLine[]): void;
  /** A new history begins. Discard all frames and lines. */
  restarted(): void;
  /** The history after this time was replaced. Discard everything later. */
  forked(atMs: number): void;
  /** How long the source has been silent, ms; null: it sends data. */
  silence(ms: number | null): void;
  /** An error message for people; null: no error. */
  trouble(text: string | null): void;
  calls(calls: readonly CallStatus[]): void;
  /** For lessons: `lesson` has the steps after the first run; `held` reports that the played step has ended. */
  lesson?(steps: readonly LessonStep[]): void;
  held?(): void;
}

export interface Source {
  readonly kind: 'live' | 'playground' | 'recording';
  /** Why the user can't change anything here; null: actions are allowed. */
  readonly readOnly: string | null;
  act(act: Act): Promise<ActAnswer>;
  /** `node` 0: read through the proxy. */
  keys(node: number, prefix: string): Promise<readonly ShownPair[]>;
  /** `known`: the last answer for this key. */
  history(key: string, known: ShownHistory | null): Promise<ShownHistory>;
  files(node: number): Promise<readonly ShownFile[]>;
  readFile(node: number, path: string): Promise<string>;
  close(): void;
}

/** A source whose time can be paused and rewound. */
export interface Playable extends Source {
  readonly kind: 'playground';
  /** `speed`: simulated ms per real ms; 0: pause. */
  play(speed: number): void;
  /** Runs only the next event. */
  step(): void;
  /** Plays the part of a lesson between two places. */
  playTo(from: Place, to: Place): void;
  /** Discards everything after this moment, and continues from there. */
  forkAt(moment: Moment): Promise<void>;
  script(): Promise<{ readonly script: Script; readonly link: string; readonly hash: string }>;
}

export type { Act, CallStatus, ForkedNode, Script };

/** The sources of the dashboard's data: a running cluster, the playground or a recording. All have the same interface. */
import type { ClusterStatus, FeedLine } from '../../../proto/generated/relevo/v1/status.js';
import type {
  Action,
  CallStatus,
  ForkedNode,
  Moment,
  Script,
} from '../../../simulator/playground/index.js';
import type { KeyStore, Pair } from '../data/key-store.js';
import type { LessonStep, Place } from './messages.js';

/** The state of the cluster at one moment. */
export interface Frame {
  readonly status: ClusterStatus;
  /** Only in the playground: the position in its script. */
  readonly moment?: Moment;
}

export interface ActionAnswer {
  readonly ok: boolean;
  readonly reason?: string;
  /** For `get`: the value; null: the key does not exist. */
  readonly value?: string | null;
  readonly revision?: number;
  readonly servedBy?: string;
  /** For `delete`: whether the key existed. For a compare: whether the comparison held. */
  readonly succeeded?: boolean;
}

/** The first keys with a prefix, as one node has them. */
export interface ReplicaKeys {
  /** All keys with the prefix. */
  readonly count: number;
  readonly pairs: readonly Pick<Pair, 'key' | 'modRevision'>[];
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
  /** The proxy no longer accepts the login, or now needs one. */
  loginEnded(): void;
  /** For lessons: `lesson` has the steps after the first run; `held` reports that the played step has ended. */
  lesson?(steps: readonly LessonStep[]): void;
  held?(): void;
}

export interface Source {
  readonly kind: 'live' | 'playground' | 'recording';
  /** Why the user can't change anything here; null: actions are allowed. */
  readonly readOnly: string | null;
  applyAction(action: Action): Promise<ActionAnswer>;
  /** Null: the source has no data. */
  readonly store: KeyStore | null;
  keys(node: number, prefix: string): Promise<ReplicaKeys>;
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

export type { Action, CallStatus, ForkedNode, Script };

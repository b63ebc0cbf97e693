/** The messages between playground-source.ts and the web worker that runs the simulated cluster (worker.ts). */
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import type {
  Action,
  CallStatus,
  MessageInFlight,
  Moment,
  Start,
} from '#simulator/playground/index.js';
import type { Picture } from '#simulator/scenarios/index.js';
import type { Query } from '../data/key-store.js';

/** The worker replies to each of these with `answer` or `refused`. */
export type WorkerRequest =
  | { readonly type: 'action'; readonly action: Action }
  /** With `node` 0, the node with the highest applied index answers. */
  | { readonly type: 'range'; readonly node: number; readonly query: Query }
  | { readonly type: 'deletions'; readonly key: string }
  | { readonly type: 'files'; readonly node: number }
  | { readonly type: 'read-file'; readonly node: number; readonly path: string }
  | { readonly type: 'fork'; readonly moment: Moment }
  /** Without a moment, the script reaches to the present. */
  | { readonly type: 'script'; readonly moment: Moment | null };

/**
 * A point in a lesson. It needs the number of actions, because two actions of different steps may have the same time.
 */
type LessonPosition = Pick<Moment, 'actions' | 'atMs'>;

export interface Arrow extends MessageInFlight {
  /** The client's newest call when the message was sent, with its final result. */
  readonly call: CallStatus | undefined;
}

/** The first few keys in the store of each running node, as `x=1`, by the node's name. */
export type NodeValues = Readonly<Record<string, readonly string[]>>;

export interface LessonStep {
  readonly id: string;
  readonly began: LessonPosition;
  readonly ended: LessonPosition;
  readonly picture: Picture;
  readonly arrows: readonly Arrow[];
  /** Whether the lesson has reached its violation. The invariants may notice the cause some steps earlier. */
  readonly showsViolation: boolean;
  readonly passed: boolean;
  /** The statement that failed, and what was observed instead. It is empty if none has failed. */
  readonly failure: string;
}

export type ToWorker =
  | { readonly type: 'start'; readonly start: Start }
  /** Replays the script (the recorded actions) in a shared link. */
  | { readonly type: 'load'; readonly link: string }
  /** Sets the speed, in simulated ms per real ms. 0 pauses. */
  | { readonly type: 'play'; readonly speed: number }
  | { readonly type: 'step' }
  /** The page has received a message of the type `frame`. */
  | { readonly type: 'frame-received' }
  /** Runs a whole scenario, then returns to its beginning. */
  | {
      readonly type: 'lesson';
      readonly name: string;
      readonly text: string;
      readonly ruleOff: boolean;
    }
  /** Plays a step of the lesson. If the simulation is already past its beginning, it starts again. */
  | { readonly type: 'play-step'; readonly step: LessonStep }
  | { readonly type: 'leave-lesson' }
  | { readonly type: 'request'; readonly id: number; readonly request: WorkerRequest };

/** A frame is the status of the cluster at one moment. `lines` are the events since the previous frame. */
export interface FrameMessage {
  readonly type: 'frame';
  readonly status: ClusterStatus;
  readonly moment: Moment;
  readonly rulesOff: readonly string[];
  /** Empty outside a lesson. */
  readonly values: NodeValues;
  readonly lines: readonly FeedLine[];
  /** The user's latest requests, or null if they have not changed. */
  readonly calls: readonly CallStatus[] | null;
}

export type FromWorker =
  | FrameMessage
  /** The frames that lead up to the moment in a link, or to a step of a lesson. */
  | { readonly type: 'past'; readonly frames: readonly FrameMessage[] }
  /** `isCopy` says whether the run begins with the files of a real cluster. */
  | { readonly type: 'restarted'; readonly isCopy: boolean }
  /** The simulation was rewound to this time, so the dashboard must discard all later frames. */
  | { readonly type: 'forked'; readonly atMs: number }
  | { readonly type: 'lesson'; readonly steps: readonly LessonStep[] }
  | { readonly type: 'step-ended' }
  | { readonly type: 'error'; readonly text: string }
  | { readonly type: 'answer'; readonly id: number; readonly answer: unknown }
  | { readonly type: 'refused'; readonly id: number; readonly reason: string };

/** Returns the text of an error, as the worker sends it and the dashboard shows it. */
export const errorMessage = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** The messages between the dashboard and the worker that runs the playground. */
import type { ClusterStatus, FeedLine } from '../../../proto/generated/relevo/v1/status.js';
import type { Action, CallStatus, Moment, Start } from '../../../simulator/playground/index.js';
import type { Query } from '../data/key-store.js';

export type Question =
  | { readonly type: 'action'; readonly action: Action }
  /** `node` 0: the node that has applied most. */
  | { readonly type: 'range'; readonly node: number; readonly query: Query }
  | { readonly type: 'deletions'; readonly key: string }
  | { readonly type: 'files'; readonly node: number }
  | { readonly type: 'read-file'; readonly node: number; readonly path: string }
  | { readonly type: 'fork'; readonly moment: Moment }
  | { readonly type: 'script' };

/** A point in a lesson. It needs the number of actions, because two actions of different steps may have the same time. */
export type Place = Pick<Moment, 'actions' | 'atMs'>;

export interface LessonStep {
  readonly id: string;
  readonly began: Place;
  readonly ended: Place;
  readonly passed: boolean;
  /** The statements of the step, and what was observed for each. */
  readonly statements: readonly {
    readonly text: string;
    readonly description: string;
    readonly held: boolean;
    /** When it was observed. */
    readonly done: Place;
  }[];
}

export type ToWorker =
  | { readonly type: 'start'; readonly start: Start }
  /** `link`: the script of a playground, as encoded in a URL. */
  | { readonly type: 'load'; readonly link: string }
  /** `speed`: simulated ms per real ms; 0: pause. */
  | { readonly type: 'play'; readonly speed: number }
  | { readonly type: 'step' }
  /** Runs a whole scenario, then returns to its beginning. */
  | {
      readonly type: 'lesson';
      readonly name: string;
      readonly text: string;
      readonly ruleOff: boolean;
    }
  /** Plays the lesson from `from` to `to`. Restarts it if `from` has passed. */
  | { readonly type: 'play-to'; readonly from: Place; readonly to: Place }
  | { readonly type: 'ask'; readonly id: number; readonly question: Question };

export interface Picture {
  readonly type: 'frame';
  readonly status: ClusterStatus;
  readonly moment: Moment;
  readonly lines: readonly FeedLine[];
  readonly calls: readonly CallStatus[] | null;
}

export type FromWorker =
  | Picture
  /** The frames before the current moment, after a script was loaded. */
  | { readonly type: 'past'; readonly pictures: readonly Picture[] }
  | { readonly type: 'restarted' }
  /** All frames after this time are discarded. */
  | { readonly type: 'forked'; readonly atMs: number }
  | { readonly type: 'lesson'; readonly steps: readonly LessonStep[] }
  /** The step of the lesson has ended. */
  | { readonly type: 'held' }
  | { readonly type: 'trouble'; readonly text: string }
  | { readonly type: 'answer'; readonly id: number; readonly answer: unknown }
  | { readonly type: 'refused'; readonly id: number; readonly reason: string };

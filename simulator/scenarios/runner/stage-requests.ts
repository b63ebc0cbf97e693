/**
 * Typed requests to a stage (stage.ts), for the code that runs a scenario. Each function yields one request and returns
 * its answer, so `yield*` reads like `await`. Unlike promises, generators work both with the synchronous simulator and
 * with real processes.
 */
import type {
  Answer,
  AnswerTo,
  CallView,
  LogView,
  NodeEvent,
  StageAction,
  StageRequest,
  StageResult,
  SnapshotFile,
  View,
  WorldSpec,
} from './stage.js';

/** A generator that sends requests to a stage, and returns a result. */
export type StageTask<Result> = Generator<StageRequest, Result, Answer>;

function* send<Type extends StageRequest['type']>(
  request: StageRequest & { readonly type: Type },
): StageTask<AnswerTo<Type>> {
  const answer = yield request;
  if (answer.type !== request.type) {
    throw new Error(`the stage was asked "${request.type}" and answered "${answer.type}"`);
  }
  return answer as AnswerTo<Type>;
}

export function* begin(world: WorldSpec): StageTask<void> {
  yield* send({ type: 'begin', world });
}

export function* announceStep(id: string): StageTask<void> {
  yield* send({ type: 'step', id });
}

/** Applies an action. `timeoutMs` matters only for the request of a client. */
export function* applyAction(action: StageAction, timeoutMs: number): StageTask<StageResult> {
  return (yield* send({ type: 'action', action, timeoutMs })).result;
}

export function* passTime(ms: number): StageTask<void> {
  yield* send({ type: 'pass', ms });
}

export function* readView(): StageTask<View> {
  return (yield* send({ type: 'view' })).view;
}

export function* readCall(call: number): StageTask<CallView> {
  return (yield* send({ type: 'call', call })).call;
}

export function* readLog(node: number): StageTask<LogView> {
  return (yield* send({ type: 'log', node })).log;
}

/** Returns the version of a key at one node: 0 if it does not exist, and null if the node does not answer. */
export function* readVersion(node: number, key: string): StageTask<number | null> {
  return (yield* send({ type: 'version', node, key })).version;
}

export function* readSnapshots(): StageTask<readonly SnapshotFile[]> {
  return (yield* send({ type: 'files' })).files;
}

/** Returns the events of the run, without the first `from`. */
export function* readEvents(from: number): StageTask<readonly NodeEvent[]> {
  return (yield* send({ type: 'events', from })).nodeEvents;
}

/**
 * A client that makes the calls of the workload through etcd's API. It has no session: the proxy
 * writes for it in its own.
 */
import { methodWithNumber } from '#core/api/methods.js';
import { answerOf, requestOf } from '../clients/actions.js';
import type { Action, History } from '../oracle/index.js';
import type { Workload } from '../clients/workload.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';
import { joined } from './upstream.js';

const PAUSE_MS = 40;
const READ_AGAIN_CHANCE = 0.2;
const SERIALIZABLE = encoded('Range', { serializable: true });

export class ApiCaller extends ApiClient {
  /** `newestRevision` is the highest revision that any node has applied. */
  constructor(
    setup: ClientSetup,
    private readonly workload: Workload,
    private readonly history: History,
    private readonly newestRevision: () => number,
  ) {
    super(setup, 'ada');
  }

  protected *work(): Script {
    while (this.calling) {
      // etcd's API can't ask for a minimal revision.
      const action = this.workload.next(0);
      if (action !== null) yield* this.act(action);
      yield* this.pause(this.random.exponential(PAUSE_MS));
    }
  }

  private *act(action: Action): Script {
    const { world, history } = this;
    const { method, payload } = requestOf(action);
    const isStale = action.kind === 'get' && action.stale;
    const request = isStale ? joined([payload, SERIALIZABLE]) : payload;
    const call = history.invoke(this.number * 100, action, world.now);
    const result = yield* this.call(methodWithNumber(method)?.name ?? 'Range', request);
    world.count(`etcd call ${result.outcome}`);
    if (result.outcome === 'ok') {
      const done = { ...result, messages: [], servedBy: 0, pairsOmitted: false };
      call.answer = answerOf(action, done);
      call.newestRevision = this.newestRevision();
      history.settle(call, 'ok', '', world.now);
    } else {
      history.settle(
        call,
        result.outcome === 'unknown' ? 'unknown' : 'none',
        result.code,
        world.now,
      );
    }
    this.workload.settled(call);
    if (call.answer !== null && this.random.chance(READ_AGAIN_CHANCE))
      yield* this.readAgain(action.subject, this.random.pick([0, call.answer.revision]));
  }

  /** A serializable transaction, as in etcd's `concurrency.NewSTM`. Only invariants/monotonic-reads.ts judges it. */
  private *readAgain(key: string, revision: number): Script {
    const success = [{ requestRange: { key, revision, serializable: true } }];
    yield* this.call('Txn', encoded('Txn', { success }));
  }
}

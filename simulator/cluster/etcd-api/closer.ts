/** An operator who makes the cluster read-only again and again, through the proxies. The cluster is open at its end. */
import { decode } from '#core/protobuf/index.js';
import { AlarmResponse } from '#proto/generated/messages.js';
import type { ReadOnlyPhases } from '../invariants/read-only-phases.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';

const OPEN_MS = 1_000;
/** Some phases are shorter than an election, and some are longer than a lease. */
const CLOSED_MS = [20, 300, 3_000];
const RETRY_MS = 100;

export class Closer extends ApiClient {
  constructor(
    setup: ClientSetup,
    private readonly phases: ReadOnlyPhases,
  ) {
    super(setup, 'root');
  }

  protected *work(): Script {
    const { random } = this;
    while (this.calling) {
      yield* this.pause(random.exponential(OPEN_MS));
      if (yield* this.set(true)) yield* this.pause(random.between(0, random.pick(CLOSED_MS)));
      while (!(yield* this.set(false))) yield* this.pause(RETRY_MS);
    }
  }

  /** Returns whether the change was acknowledged. */
  private *set(isReadOnly: boolean): Script<boolean> {
    const result = yield* this.call('SetReadOnly', encoded('SetReadOnly', { isReadOnly }));
    if (result.outcome !== 'ok') return false;
    if (isReadOnly) {
      this.world.count('operator: read-only on');
      this.phases.acknowledged(decode(AlarmResponse, result.payload).header?.revision ?? 0);
    }
    return true;
  }
}

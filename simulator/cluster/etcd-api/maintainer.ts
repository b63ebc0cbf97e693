/**
 * Changes members and moves the leadership through the proxies, as root. Its members are learners that never start, so
 * they cannot cost the majority that the faults leave. `faults/operator.ts` changes the voters.
 */
import { decode } from '#core/protobuf/index.js';
import {
  ChangeMemberResponse,
  TransferLeadershipResponse,
  type TransferLeadershipRequest,
} from '#proto/generated/messages.js';
import type { OperatorAnswers } from '../invariants/operator-answers.js';
import { namedNode } from '../node/config.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';

const PAUSE_MS = 100;
/** Above the ids of all nodes. */
const LEARNER_IDS = [90_001, 90_002];

export class Maintainer extends ApiClient {
  private changes = 0;

  constructor(
    setup: ClientSetup,
    private readonly answers: OperatorAnswers,
  ) {
    super(setup, 'root');
  }

  protected *work(): Script {
    const { random } = this;
    while (this.calling) {
      yield* this.pause(random.exponential(PAUSE_MS));
      if (random.chance(0.1)) yield* this.transfer();
      else
        yield* this.change(
          random.pick(['add', 'add', 'remove', 'remove', 'promote', 'update']),
          random.pick(LEARNER_IDS),
        );
    }
  }

  private *change(action: string, id: number): Script {
    const address = `${this.name}-${action}:${++this.changes}`;
    const result = yield* this.call(
      'ChangeMember',
      encoded('ChangeMember', { action, id, address }),
    );
    this.world.count(`operator: ${action} ${result.outcome}`);
    if (result.outcome === 'ok')
      this.answers.changed(address, decode(ChangeMemberResponse, result.payload).id);
    else if (result.outcome !== 'unknown') this.answers.notChanged(address);
  }

  private *transfer(): Script {
    const before = yield* this.requestLeader({ to: 0, from: 0, term: 0 });
    if (before === null) return;
    const to = this.random.pick([0, namedNode(this.random.below(this.world.plan.nodes)).id]);
    const after = yield* this.requestLeader({ to, from: before.leader, term: before.term });
    if (after !== null && after.leader !== before.leader) this.world.count('operator: transfer ok');
  }

  private *requestLeader(
    request: TransferLeadershipRequest,
  ): Script<TransferLeadershipResponse | null> {
    const { committedTerm } = this.answers;
    const result = yield* this.call('TransferLeadership', encoded('TransferLeadership', request));
    if (result.outcome !== 'ok') return null;
    const response = decode(TransferLeadershipResponse, result.payload);
    this.answers.transferred(request, response, committedTerm);
    return response;
  }
}

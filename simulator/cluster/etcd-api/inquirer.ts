/**
 * A client that only asks: for ranges with all their options, for leases, and for the members. These reads are
 * linearizable, so each answer must have been true at some moment of its call.
 */
import type { MethodName } from '#core/api/methods.js';
import { decode } from '#core/protobuf/index.js';
import { allMembers } from '#core/raft/index.js';
import {
  DescribeMembersResponse,
  LeaseTimeToLiveResponse,
  ListLeasesResponse,
  RangeRequest,
  RangeResponse,
  SortOrder,
  SortTarget,
  TxnResponse,
} from '#proto/generated/messages.js';
import { revisionOf } from '../clients/actions.js';
import { PropertyBroken } from '../invariants/index.js';
import type { LeaseTerms } from '../invariants/lease-terms.js';
import type { MembershipChanges } from '../invariants/membership-changes.js';
import { describeRange, expectedRange } from '../oracle/expected-range.js';
import type { ReferenceStore } from '../oracle/index.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';

const PAUSE_MS = 100;
const NO_LEASE = 'no such lease';

/**
 * The deletion never runs, but makes the transaction a write. The answer to its retry omits the pairs, and the proxy
 * must read them afterwards.
 */
function asWrite(requestRange: RangeRequest): Uint8Array {
  return encoded('Txn', {
    success: [{ requestRange }],
    failure: [{ requestDeleteRange: { key: 'never' } }],
  });
}

export class Inquirer extends ApiClient {
  constructor(
    setup: ClientSetup,
    private readonly reference: ReferenceStore,
    private readonly terms: LeaseTerms,
    private readonly changes: MembershipChanges,
  ) {
    super(setup, 'root');
  }

  protected *work(): Script {
    const { random } = this;
    while (this.calling) {
      if (random.chance(0.6)) yield* this.askRange();
      else if (random.chance(0.3)) yield* this.askMembers();
      else if (random.chance(0.3)) yield* this.askLeases();
      else yield* this.askTimeToLive();
      yield* this.pause(random.exponential(PAUSE_MS));
    }
  }

  private *askRange(): Script {
    const { reference } = this;
    const before = reference.revision;
    const payload = this.drawRange();
    const request = decode(RangeRequest, payload);
    const asked = `the range ${JSON.stringify(request)}`;
    const isWrite = this.world.plan.inquiresInWrites === true;
    const result = yield* isWrite
      ? this.call('Txn', asWrite(request))
      : this.call('Range', payload);

    if (result.outcome !== 'ok') {
      const isKept = (request.revision || before) >= reference.compactedRevision;
      if (result.code === 'revision-in-future' || (result.code === 'revision-compacted' && isKept))
        this.broken(`"${result.code}" is not true for ${asked}`);
      return;
    }

    const response = isWrite
      ? decode(TxnResponse, result.payload).responses[0]?.responseRange
      : decode(RangeResponse, result.payload);
    if (response === undefined) this.broken(`${asked} has no response`);
    const revision = revisionOf(response);
    if (revision < before) this.broken(`revision ${revision} is older than ${before}`);
    const answer = describeRange(response.kvs, response.count, response.more);
    const truth = expectedRange(request, reference.pairsAt(request.revision || revision));
    if (answer !== truth) this.broken(`${asked} gave ${answer}, and not ${truth}`);
    this.world.count('inquiry: Range');
  }

  private drawRange(): Uint8Array {
    const { random } = this;
    const { revision, compactedRevision } = this.reference;
    const drawBound = (): number => (random.chance(0.1) ? random.integer(1, revision) : 0);
    return encoded('Range', {
      key: random.pick(['a', 'a', 'once-2', 'pair-']),
      rangeEnd: random.pick(['z', 'z', 'register-3']),
      revision: random.pick([0, 0, revision, compactedRevision, random.integer(1, revision)]),
      limit: random.pick([0, 1, random.integer(2, 30)]),
      keysOnly: random.chance(0.3),
      countOnly: random.chance(0.1),
      sortOrder: random.chance(0.3) ? SortOrder.DESCEND : SortOrder.ASCEND,
      sortTarget: random.chance(0.4) ? random.pick(Object.values(SortTarget)) : SortTarget.KEY,
      minModRevision: drawBound(),
      maxModRevision: drawBound(),
      minCreateRevision: drawBound(),
      maxCreateRevision: drawBound(),
    });
  }

  private *askMembers(): Script {
    const { changes } = this;
    const { highestId } = changes;
    const truth = (): string => {
      const { membership } = changes;
      return `${allMembers(membership).join()} with the learners ${membership.learners.join()}`;
    };

    yield* this.ask('DescribeMembers', encoded('DescribeMembers', {}), truth, (payload) => {
      const { members, nextId } = decode(DescribeMembersResponse, payload);
      if (nextId <= highestId) this.broken(`the next id ${nextId} is not new`);
      const learners = members.filter(({ learner }) => learner).map(({ id }) => id);
      return `${members.map(({ id }) => id).join()} with the learners ${learners.join()}`;
    });
  }

  private *askLeases(): Script {
    const truth = (): string => this.reference.leases.map(({ lease }) => lease).join();
    yield* this.ask('ListLeases', encoded('ListLeases', {}), truth, (payload) => {
      const { leases } = decode(ListLeasesResponse, payload);
      return leases.map(({ lease }) => lease).join();
    });
  }

  private *askTimeToLive(): Script {
    const { reference } = this;
    if (reference.leases.length === 0) return;
    const { lease: ID } = this.random.pick(reference.leases);
    const promisedUntil = this.terms.promisedUntil(ID);
    const truth = (): string => {
      const found = reference.leases.find(({ lease }) => lease === ID);
      return found === undefined ? NO_LEASE : `${found.ttl} s for ${reference.keysOf(ID).join()}`;
    };

    const request = encoded('LeaseTimeToLive', { ID, keys: true });
    yield* this.ask('LeaseTimeToLive', request, truth, (payload) => {
      const { TTL, grantedTTL, keys } = decode(LeaseTimeToLiveResponse, payload);
      if (TTL === -1) return NO_LEASE;
      const least = Math.max(0, Math.floor((promisedUntil - this.world.now) / 1_000));
      if (TTL < least || TTL > grantedTTL)
        this.broken(`lease ${ID} has ${least} to ${grantedTTL} s left, and not ${TTL}`);
      return `${grantedTTL} s for ${keys.join()}`;
    });
  }

  /** `truth` describes the committed state, and `describe` the response, in the same words. */
  private *ask(
    method: MethodName,
    request: Uint8Array,
    truth: () => string,
    describe: (response: Uint8Array) => string,
  ): Script {
    const truths = new Set([truth()]);
    const stopListening = this.reference.listen(() => truths.add(truth()));
    const result = yield* this.call(method, request);
    stopListening();
    if (result.outcome !== 'ok') return;

    const answer = describe(result.payload);
    if (!truths.has(answer))
      this.broken(`${method} gave "${answer}", and not "${[...truths].join('" or "')}"`);
    this.world.count(`inquiry: ${method}`);
  }

  private broken(text: string): never {
    throw new PropertyBroken('true answers', text);
  }
}

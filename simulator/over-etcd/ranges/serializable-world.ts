/**
 * Short reads through the production router, at members that apply the writes late. `RoutedMembers` checks their order.
 */
import { METHODS } from '#core/api/methods.js';
import { decode, encode } from '#core/protobuf/index.js';
import {
  emptyReply,
  emptyRequest,
  failure,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import {
  CompactionResponse as OnlyHeader,
  RangeRequest,
  TxnRequest,
} from '#proto/generated/messages.js';
import type { RouterRules } from '#services/proxy/router.js';
import type { Random } from '../../cluster/random.js';
import { RoutedMembers, type RangeNote } from './members.js';

const READS = 30;

export class SerializableWorld {
  readonly #random: Random;
  readonly #note: RangeNote;
  readonly #members: RoutedMembers;
  #committedRevision = 1;
  readonly #appliedRevisions = new Map<number, number>();

  constructor(random: Random, note: RangeNote, rules?: RouterRules) {
    this.#random = random;
    this.#note = note;
    this.#members = new RoutedMembers(random, note, (...read) => this.#answer(...read), rules);
  }

  /** Throws if a check fails. */
  run(): void {
    const random = this.#random;
    if (random.chance(0.7)) this.#members.scheduleFailure(random.below(3_000));
    let lastRevision = 0;
    for (let id = 1; id <= READS; id++) {
      this.#committedRevision += random.below(3);
      const serializable = random.chance(0.7);
      const range = { key: 'a', revision: random.pick([0, lastRevision]), serializable };
      const isTxn = random.chance(0.5);
      const reply = this.#members.read({
        ...emptyRequest(id, serializable ? RequestKind.staleRead : RequestKind.read),
        method: isTxn ? METHODS.Txn.number : METHODS.Range.number,
        payload: isTxn
          ? encode(TxnRequest, { success: [{ requestRange: range }] })
          : encode(RangeRequest, range),
      });
      if (reply.outcome !== Outcome.ok) throw new Error(`a read failed with ${reply.code}`);
      lastRevision = decode(OnlyHeader, reply.payload).header?.revision ?? 0;
      if (serializable && reply.linearizable)
        this.#note('repeated read', () => `at revision ${lastRevision}`);
    }
    this.#members.checkAtRest();
  }

  /** As in etcd, only the payload says whether a read is serializable. */
  #answer(node: number, { id, method, payload }: Request): Reply {
    const range =
      method === METHODS.Txn.number
        ? decode(TxnRequest, payload).success[0]?.requestRange
        : decode(RangeRequest, payload);
    if (range === undefined) throw new Error('a transaction has lost its range');
    const lag = range.serializable ? this.#random.below(5) : 0;
    const revision = Math.max(this.#appliedRevisions.get(node) ?? 1, this.#committedRevision - lag);
    this.#appliedRevisions.set(node, revision);
    if (range.revision > revision) return failure(id, Outcome.refused, 'revision-in-future', '');
    return {
      ...emptyReply(id, Outcome.ok),
      linearizable: !range.serializable,
      payload: encode(OnlyHeader, { header: { revision } }),
    };
  }
}

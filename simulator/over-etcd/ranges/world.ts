/** One long range, which the production `RangePages` reads while the keys change and members fail. */
import type { ErrorCode } from '#core/api/errors.js';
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
import { RangeRequest, RangeResponse, type KeyValue } from '#proto/generated/messages.js';
import { RangePages } from '#services/proxy/over-etcd/range-pages.js';
import type { Random } from '../../cluster/random.js';
import type { EtcdResult, EtcdWire } from '../codecs.js';
import { ModelEtcd } from '../etcd.js';
import { RoutedMembers, type RangeNote } from './members.js';

const READS_MAX = 1_000;
/** A page with more than two such values counts as too large. */
const HUGE = 'huge';

export class RangeWorld {
  readonly #random: Random;
  readonly #wire: EtcdWire;
  readonly #note: RangeNote;
  readonly #etcd = new ModelEtcd();
  readonly #members: RoutedMembers;
  /** The members that have forgotten the reader's token. */
  readonly #withoutToken = new Set<number>();

  constructor(random: Random, wire: EtcdWire, note: RangeNote) {
    this.#random = random;
    this.#wire = wire;
    this.#note = note;
    this.#members = new RoutedMembers(random, note, (node, read) => this.#answer(node, read));
  }

  /** Throws if a check fails. */
  run(): void {
    const random = this.#random;
    for (let count = 0; count < 80; count++) this.#write();
    if (random.chance(0.7)) this.#members.scheduleFailure(random.below(3_000));
    const request = encode(RangeRequest, {
      key: random.pick(['\0', 'a', 'ab']),
      rangeEnd: random.pick(['\0', 'b', 'cb']),
      limit: random.pick([0, random.below(40)]),
      revision: random.pick([0, this.#etcd.revision - 5]),
      serializable: random.chance(0.3),
    });
    const range = decode(RangeRequest, request);
    const revision = range.revision || this.#etcd.revision;
    const expected = this.#wire.show(
      'range',
      this.#wire.encodeResponse(this.#execute(request) as EtcdResult),
    );
    const result = this.#readPages(new RangePages(range, random.integer(1, 10)));
    this.#members.checkAtRest();
    if (typeof result === 'string') {
      this.#note('failed range', () => result);
      if (!this.#isInevitable(result, revision)) throw new Error(`a range failed with ${result}`);
      return;
    }
    const received = this.#wire.show('range', result);
    if (received !== expected) throw new Error(`a range has ${received} instead of ${expected}`);
    this.#note('complete range', () => `at revision ${revision}`);
  }

  #isInevitable(code: ErrorCode, revision: number): boolean {
    if (code === 'revision-compacted') return revision < this.#etcd.compactedRevision;
    return (
      code === 'login-expired' && this.#members.healthyIds.every((id) => this.#withoutToken.has(id))
    );
  }

  /** Returns all pages as one encoded RangeResponse, or the error that the reader gets. */
  #readPages(pages: RangePages): Uint8Array | ErrorCode {
    const kvs: KeyValue[] = [];
    for (let id = 1; id <= READS_MAX; id++) {
      const payload = pages.request;
      const next = decode(RangeRequest, payload);
      const usualKind = next.serializable ? RequestKind.staleRead : RequestKind.read;
      const kind = pages.options.isForLeader ? RequestKind.leaderRead : usualKind;
      const reply = this.#members.read({
        ...emptyRequest(id, kind),
        method: METHODS.Range.number,
        payload,
      });
      if (reply.outcome !== Outcome.ok) {
        const code = reply.code as ErrorCode;
        if (!pages.retryAfter(code)) return code;
        this.#note('retried page', () => code);
        continue;
      }
      this.#note('page', () => JSON.stringify(next));
      const { pairs, summary, isLast } = pages.receive(reply.payload);
      kvs.push(...decode(RangeResponse, pairs).kvs);
      if (isLast) return encode(RangeResponse, { ...decode(RangeResponse, summary), kvs });
      this.#disturb();
    }
    throw new Error(`a range has not ended after ${READS_MAX} reads`);
  }

  #answer(node: number, { id, payload }: Request): Reply {
    const refuse = (code: ErrorCode): Reply => failure(id, Outcome.refused, code, code);
    if (this.#withoutToken.has(node)) return refuse('login-expired');
    const { serializable, revision } = decode(RangeRequest, payload);
    const appliedRevision = this.#etcd.revision - (serializable ? this.#random.below(5) : 0);
    if (revision > appliedRevision) return refuse('revision-in-future');
    const result = this.#execute(payload);
    if (result.kind === 'refused') return refuse(result.code);
    if (result.kind === 'range' && result.pairs.filter(({ value }) => value === HUGE).length > 2)
      return refuse('response-too-large');
    return { ...emptyReply(id, Outcome.ok), payload: this.#wire.encodeResponse(result) };
  }

  #execute(range: Uint8Array) {
    return this.#etcd.apply(this.#wire.decodeRequest('Range', range));
  }

  #disturb(): void {
    const random = this.#random;
    while (random.chance(0.6)) this.#write();
    if (random.chance(0.02))
      this.#etcd.apply({ kind: 'compact', revision: this.#etcd.revision - random.below(10) });
    if (random.chance(0.15)) this.#withoutToken.add(random.integer(1, 3));
  }

  #write(): void {
    const random = this.#random;
    const key = Array.from({ length: random.integer(2, 4) }, () =>
      random.pick(['a', 'b', 'c', '\0']),
    ).join('');
    const value = random.chance(0.2) ? HUGE : String(this.#etcd.revision);
    this.#etcd.apply(
      random.chance(0.2)
        ? { kind: 'delete', key, end: null, prevKv: false }
        : { kind: 'put', key, value, lease: 0, prevKv: false },
    );
  }
}

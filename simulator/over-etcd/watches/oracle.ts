/** Compares the messages of one watch with etcd's history, across all members that serve it. */
import { decode, decodeViews } from '#core/protobuf/index.js';
import type { Reply } from '#core/envelope/frames.js';
import { Position, WatchResponse } from '#proto/generated/messages.js';
import type { Selection } from '#services/proxy/over-etcd/watches/member-watch.js';
import type { ModelEtcd } from '../etcd.js';
import { selectChanges } from './member.js';

export function check(holds: boolean, violation: string): asserts holds {
  if (!holds) throw new Error(violation);
}

export class WatchOracle {
  readonly #etcd: ModelEtcd;
  readonly #request: Selection & { readonly startRevision: number };
  readonly #knownRevision: number;
  #nextRevision: number | null = null;

  /** `knownRevision` is the newest revision that the client knows when it starts the watch. */
  constructor(
    etcd: ModelEtcd,
    request: Selection & { readonly startRevision: number },
    knownRevision: number,
  ) {
    this.#etcd = etcd;
    this.#request = request;
    this.#knownRevision = knownRevision;
  }

  /** The watch has got all earlier events. It is null before the first message. */
  get nextRevision(): number | null {
    return this.#nextRevision;
  }

  get hasAllEvents(): boolean {
    const next = this.#nextRevision;
    return (
      next !== null &&
      selectChanges(this.#etcd, this.#request, next, this.#etcd.revision).length === 0
    );
  }

  /** Throws unless the message has exactly the events between the last position and its own. */
  receive({ id, number, payload, position }: Reply): void {
    const { header, events } = decodeViews(WatchResponse, payload);
    const { revision: next } = decode(Position, position);
    const { startRevision } = this.#request;
    const first = this.#nextRevision ?? (startRevision || next);
    check(
      (number === 0) === (this.#nextRevision === null),
      `watch ${id} got a message with the number ${number}`,
    );
    check(startRevision > 0 || first > this.#knownRevision, `watch ${id} begins in the past`);
    check(
      next >= first && next <= Math.max(first, this.#etcd.revision + 1),
      `watch ${id} moved from ${first} to ${next}`,
    );
    check(header?.revision === next - 1, `the header and the position of watch ${id} differ`);
    const actual = events
      .map(({ kv, prevKv }) => [kv?.key[0], kv?.modRevision, kv?.value.length, prevKv?.modRevision])
      .join(' ');
    const expected = selectChanges(this.#etcd, this.#request, first, next - 1)
      .map(({ pair, previous }) => [
        pair.key.charCodeAt(0),
        pair.modRevision,
        pair.value.length,
        previous?.modRevision,
      ])
      .join(' ');
    check(actual === expected, `watch ${id} got the events [${actual}] instead of [${expected}]`);
    this.#nextRevision = next;
  }
}

/**
 * Evaluates the compares of a long read-only transaction at one revision, in parts, while writes continue.
 * `Store.beginTxn` opens the cursor. The result has the chosen branches, but no pairs: the client or the proxy reads
 * the pairs with separate ranges (core/api/omitted-pairs.ts).
 */
import { chooseBranches, type Branches } from './compares.js';
import { checkOperations, listChosenOperations } from './execution.js';
import { LONG_RANGE_KEYS, SELECTING_FACTOR } from './ranges/range-cursor.js';
import { READER_CLOSED } from './refusal.js';
import { buildOutline } from './sessions/outline.js';
import type { State } from './state.js';
import type { Refused, Txn, TxnResult } from './types.js';
import type { Steps } from './work.js';

export interface TxnPart {
  readonly kind: 'txn-part';
  /** The result of the transaction. It is null in all parts but the last. */
  readonly result: TxnResult | null;
}

export class TxnCursor {
  /** The revision that is read. Its versions stay in memory while the cursor is open. */
  readonly oldestRevision: number;
  readonly newestRevision: number;
  /** Another node cannot resume the transaction. After a failover, the transaction starts again. */
  readonly progress = null;
  readonly #state: State;
  readonly #txn: Txn;
  readonly #steps: Steps<Branches>;
  readonly #onClose: (cursor: TxnCursor) => void;
  #partCount = 0;
  #isOpen = true;

  constructor(state: State, txn: Txn, onClose: (cursor: TxnCursor) => void) {
    this.oldestRevision = this.newestRevision = state.keyspace.revision;
    this.#state = state;
    this.#txn = txn;
    this.#steps = chooseBranches(txn, state.keyspace, this.oldestRevision);
    this.#onClose = onClose;
  }

  get parts(): number {
    return this.#partCount;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Works for as long as a range of `keysPerPart` keys takes. After the result or a refusal, `isOpen` is false. */
  next(keysPerPart = LONG_RANGE_KEYS): TxnPart | Refused {
    if (!this.#isOpen) return READER_CLOSED;
    this.#state.keyspace.counter.beginSlice(keysPerPart * SELECTING_FACTOR);
    this.#partCount++;
    const { done, value: branches } = this.#steps.next();
    if (done !== true) return { kind: 'txn-part', result: null };
    this.close();
    const result = buildOutline(this.#txn, { revision: this.oldestRevision, branches });
    const chosen = listChosenOperations(this.#txn, branches);
    return checkOperations(chosen, this.#state) ?? { kind: 'txn-part', result };
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#onClose(this);
  }
}

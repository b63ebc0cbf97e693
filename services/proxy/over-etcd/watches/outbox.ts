/**
 * Spreads the replies of one group over turns of the event loop. One response of etcd may become thousands of replies.
 * In a single turn these replies would delay all other clients, and the router would conclude that the members are
 * silent.
 */
import type { Reservation } from '#core/memory/client-memory.js';
import type { Reply } from '#core/envelope/frames.js';
import { check, checkEqual, checkSameMembers, sumOf } from '#core/invariants/checks.js';
import type { WatchPorts } from './ports.js';

/** A reply counts with its payload, and at least with the minimum. So a turn has at most 512 replies. */
const TURN_BYTES = 4 * 1024 * 1024;
const REPLY_BYTES_MIN = 8 * 1024;
/** With a small pool, a turn is limited to this fraction of the pool. */
const TURN_POOL_FRACTION = 1 / 4;
/** A connection sends this fraction of a turn in a row, so that its replies become one write to the socket. */
const BURST_FRACTION = 1 / 4;
/** The estimated memory of a waiting reply without its payload. */
const OVERHEAD_BYTES = 256;

interface Entry {
  readonly reply: Reply;
  readonly send: (reply: Reply) => void;
}

export class Outbox {
  readonly #ports: WatchPorts;
  readonly #onFullChanged: () => void;
  readonly #memory: Reservation;
  readonly #turnBytes: number;
  /** The waiting replies of each client connection, in round-robin order. No queue is empty. */
  readonly #queues = new Map<string, Entry[]>();
  /** How many waiting replies have each payload. The memory of a shared payload counts once. */
  readonly #payloadUses = new Map<Uint8Array, number>();
  #waitingBytes = 0;
  #spentBytes = 0;
  #isFull = false;

  /** `address` is charged for the memory. */
  constructor(ports: WatchPorts, address: string, onFullChanged: () => void) {
    this.#ports = ports;
    this.#onFullChanged = onFullChanged;
    this.#memory = ports.pool.open({ address }, 'prefetched');
    this.#turnBytes = Math.min(TURN_BYTES, ports.pool.bytesMax * TURN_POOL_FRACTION);
  }

  /**
   * While the outbox is full, the group must not read its streams. The outbox empties without the help of any client.
   */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Calls `send` now or in a later turn. The replies for one connection keep their order. */
  add(connection: string, reply: Reply, send = this.#ports.reply): void {
    if (this.#spentBytes < this.#turnBytes) {
      this.#send({ reply, send });
      return;
    }
    const queue = this.#queues.get(connection);
    if (queue === undefined) this.#queues.set(connection, [{ reply, send }]);
    else queue.push({ reply, send });
    this.#countWaiting(reply, 1);
    this.#reserve();
  }

  checkInvariants(): void {
    const queues = [...this.#queues.values()];
    const payloads = queues.flat().map(({ reply }) => reply.payload);
    const bytes =
      sumOf(new Set(payloads), ({ length }) => length) + payloads.length * OVERHEAD_BYTES;
    checkSameMembers('the outbox knows its payloads', this.#payloadUses.keys(), payloads);
    checkEqual('the outbox counts its waiting bytes', this.#waitingBytes, bytes);

    for (const { length } of queues)
      check(
        'replies wait only after a full turn',
        length > 0 && this.#spentBytes >= this.#turnBytes,
      );
    if (queues.length === 0)
      check('an empty outbox has room, and no memory', !this.#isFull && this.#memory.bytes === 0);
  }

  readonly #startTurn = (): void => {
    this.#spentBytes = 0;
    for (const [connection, queue] of this.#queues) {
      if (this.#spentBytes >= this.#turnBytes) break;
      const untilBytes = this.#spentBytes + this.#turnBytes * BURST_FRACTION;
      while (queue.length > 0 && this.#spentBytes < untilBytes) {
        const entry = queue.shift() as Entry;
        this.#countWaiting(entry.reply, -1);
        this.#send(entry);
      }
      this.#queues.delete(connection);
      if (queue.length > 0) this.#queues.set(connection, queue);
    }
    this.#memory.resize(Math.min(this.#memory.bytes, this.#waitingBytes));
    this.#reserve();
  };

  #send({ reply, send }: Entry): void {
    if (this.#spentBytes === 0) this.#ports.nextTurn(this.#startTurn);
    this.#spentBytes += Math.max(REPLY_BYTES_MIN, reply.payload.length);
    send(reply);
  }

  #countWaiting({ payload }: Reply, change: 1 | -1): void {
    const before = this.#payloadUses.get(payload) ?? 0;
    const after = before + change;
    if (after === 0) this.#payloadUses.delete(payload);
    else this.#payloadUses.set(payload, after);
    const isOnlyUse = before === 0 || after === 0;
    this.#waitingBytes += change * (OVERHEAD_BYTES + (isOnlyUse ? payload.length : 0));
  }

  #reserve(): void {
    // Reserving in steps saves a call of the pool for most replies.
    const bytes = Math.ceil(this.#waitingBytes / REPLY_BYTES_MIN) * REPLY_BYTES_MIN;
    const isFull = !this.#memory.tryGrow(bytes) || bytes > this.#turnBytes;
    if (isFull === this.#isFull) return;
    this.#isFull = isFull;
    this.#onFullChanged();
  }
}

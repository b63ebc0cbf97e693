/**
 * An abusive client that uses up a node's resources: sessions that it never uses, reads at revisions far in the future,
 * a range whose parts it does not take, and more requests at once than one event handles.
 */
import { emptyRequest, Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { CompareResult, CompareTarget } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { Stream } from '../network.js';
import { scaledToFlood } from '../plan.js';
import { Process } from '../process.js';
import type { WireMessage, Signal } from '../process.js';

const SESSIONS = 150;
/** The far reads need several messages, because a message has at most 1 MiB. */
const FAR_MESSAGES = 3;
const FAR_READS_PER_MESSAGE = 100;
const READS = 1_500;
/** With keys of this size, the waiting reads of a full flood need more than a caller's share of a node's memory. */
const FAR_KEY_BYTES = 8 * 1024;
const FAR_REVISION = 1e12;
const TIMEOUT_MS = 20_000;
/** Together, these watches exceed a client's share of a proxy's memory. */
const WATCHES = 3;
const LARGE_WATCH = { createRequest: { key: 'w'.repeat(96 * 1024) } };

const EVERYTHING = { key: '\0', rangeEnd: '\0' };
/** A large value counts as many keys. So a node with ten keys must evaluate this compare in parts. */
const LONG_COMPARE = {
  ...EVERYTHING,
  target: CompareTarget.VALUE,
  result: CompareResult.NOT_EQUAL,
  value: 'v'.repeat(256 * 1024),
};

export class Flooder extends Process {
  private nextId = 1;
  private readonly longTxnIds = new Set<number>();
  private readonly streams: Stream<WireMessage>[] = [];

  /** Floods the target on a new connection. Earlier connections stay open. */
  flood(target: Process): void {
    this.start();
    const greeting: WireMessage = { type: 'greeting', from: 'client', name: this.name };
    this.world.network.dial('envelope', this.number, target.number, greeting, this.world.now);
  }

  /** Counts the connections that the target has not closed yet. Each of them is one flood. */
  countFloodsAt(target: Process): number {
    return this.streams.filter(({ ends, over }) => ends[1] === target.number && !over[1]).length;
  }

  /** Clients accept no connections. */
  accept(): WireMessage | null {
    return null;
  }

  protected boot(): void {
    this.nextId = 1;
    this.longTxnIds.clear();
  }

  protected die(): void {
    this.say('floods nobody any more');
  }

  protected tick(): void {
    this.say('has nothing to do by itself');
  }

  protected deadline(): number {
    return Infinity;
  }

  protected take(signal: Exclude<Signal, { type: 'wake' }>): void {
    if (signal.type === 'opened') this.opened(signal.stream);
    else if (signal.type === 'received') this.received(signal.messages);
  }

  private opened(stream: Stream<WireMessage>): void {
    this.streams.push(stream);
    const read = encodeRequest('Range', EVERYTHING);
    const staleRead = encodeRequest('Range', EVERYTHING, true);
    const farRead = encodeRequest('Range', { key: 'k'.repeat(FAR_KEY_BYTES) }, true);
    const scaled = (count: number): number => scaledToFlood(this.world.plan, count);
    const send = (requests: readonly Request[]): void => {
      const message: WireMessage = { type: 'requests', requests: this.requestsOnWire(requests) };
      this.world.network.send(stream.id, 0, message, this.world.now);
    };
    if (this.world.plan.floodsLongReads === true) send(this.longReads());
    send(this.requests(scaled(SESSIONS), { kind: RequestKind.openSession }));
    for (let sent = 0; sent < FAR_MESSAGES; sent += 1)
      send(this.requests(scaled(FAR_READS_PER_MESSAGE), { ...farRead, minRevision: FAR_REVISION }));
    send([
      // Request one part, and never grant another.
      ...this.requests(1, { ...staleRead, credit: 1 }),
      ...this.requests(scaled(READS), read),
    ]);
  }

  private longReads(): Request[] {
    this.longTxnIds.add(this.nextId);
    return [
      ...this.requests(1, encodeRequest('Txn', { compare: [LONG_COMPARE] }, true)),
      ...this.requests(1, encodeRequest('Snapshot', {})),
      ...this.requests(WATCHES, encodeRequest('Watch', LARGE_WATCH)),
    ];
  }

  private requests(count: number, asked: Partial<Request> & Pick<Request, 'kind'>): Request[] {
    return Array.from({ length: count }, () => ({
      ...emptyRequest(this.nextId++, asked.kind),
      timeoutMs: scaledToFlood(this.world.plan, TIMEOUT_MS),
      ...asked,
    }));
  }

  private received(messages: readonly WireMessage[]): void {
    for (const message of messages) {
      if (message.type !== 'replies') continue;
      for (const { id, outcome, code, more } of message.replies) {
        if (more && this.longTxnIds.has(id)) this.world.count('transaction read in parts');
        if (outcome !== Outcome.ok) this.world.count(`flood answered: ${code}`);
      }
    }
  }
}

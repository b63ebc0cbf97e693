/**
 * The state machine for one stream of LeaseKeepAlive, on which a client renews its leases. It sends each renewal as an
 * ordinary request through the router, so the stream survives a failover.
 *
 * Renewals that arrive while a request is on its way to Relevo's leader follow in one batch. etcd has no batches, so it
 * gets several requests at the same time instead.
 */
import { METHODS } from '#core/api/methods.js';
import { RENEWED_LEASES_MAX } from '#core/api/sizes.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  RenewLeasesRequest,
  RenewLeasesResponse,
} from '#proto/generated/messages.js';
import { check } from '#core/invariants/checks.js';
import {
  createFailure,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type Failure,
  type Result,
} from './machine.js';

/** How many renewals of one stream etcd gets at the same time. */
const UNBATCHED_IN_FLIGHT_MAX = 64;

export class KeepAliveStream implements CallMachine {
  readonly #ports: CallPorts;
  readonly #inFlightMax: number;
  readonly #batchMax: number;
  /** How many of the queued leases must be renewed one by one, because their batch was refused. */
  #unbatchedLeft = 0;
  /** The error of a request that can't be decoded. It ends the stream after the responses to earlier requests. */
  #decodeError: Error | null = null;
  /** The requests to the back end by their id, the oldest first. */
  readonly #inFlight = new Map<number, { readonly leaseIds: readonly Int64[]; result?: Result }>();
  /** The ids of the leases that wait to be renewed. */
  readonly #queue: Int64[] = [];
  #lastRequestId = 0;
  /** True while the output buffer is full. The client must then read its responses before it may send more requests. */
  #isOutputFull = false;
  #hasAllRequests = false;
  #hasEnded = false;

  /** `hasBatches` tells whether the back end knows the method RenewLeases. */
  constructor(ports: CallPorts, hasBatches: boolean) {
    this.#ports = ports;
    this.#inFlightMax = hasBatches ? 1 : UNBATCHED_IN_FLIGHT_MAX;
    this.#batchMax = hasBatches ? RENEWED_LEASES_MAX : 1;
  }

  get acceptsRequests(): boolean {
    return this.#queue.length < this.#batchMax && !this.#isOutputFull && this.#decodeError === null;
  }

  handle(event: CallEvent): void {
    if (this.#hasEnded) return;
    if (event.type === 'request') this.#receiveRequest(event.message);
    else if (event.type === 'result') this.#receiveResult(event.id, event.result);
    else if (event.type === 'drained') this.#isOutputFull = false;
    else if (event.type === 'requests-ended') this.#hasAllRequests = true;
    else if (event.type === 'cancelled') this.#end(null);
    this.#advance();
  }

  checkInvariants(): void {
    if (this.#hasEnded) return;
    const [oldest] = this.#inFlight.values();
    check('the renewals in flight are limited', this.#inFlight.size <= this.#inFlightMax);
    check('a renewal waits only behind another', this.#queue.length === 0 || oldest !== undefined);
    check('the oldest result of a renewal is passed on', oldest?.result === undefined);
    check('the leases of a refused batch are queued', this.#unbatchedLeft <= this.#queue.length);
  }

  checkAtRest(): void {
    check('each renewal is answered and read', this.#inFlight.size === 0 && !this.#isOutputFull);
  }

  #receiveRequest(message: Uint8Array): void {
    try {
      this.#queue.push(decode(LeaseKeepAliveRequest, message).ID);
    } catch (error) {
      this.#decodeError = error as Error;
    }
  }

  #advance(): void {
    if (this.#hasEnded) return;
    if (this.#queue.length > 0 && this.#inFlight.size < this.#inFlightMax) this.#send();
    if (this.#inFlight.size > 0) return;
    if (this.#decodeError !== null) throw this.#decodeError;
    if (this.#hasAllRequests) this.#end(null);
  }

  #send(): void {
    const leaseIds = this.#queue.splice(0, this.#unbatchedLeft > 0 ? 1 : this.#batchMax);
    this.#unbatchedLeft = Math.max(0, this.#unbatchedLeft - 1);
    const leases = leaseIds.map((ID) => ({ ID }));
    const [method, request] =
      leases.length === 1
        ? [METHODS.LeaseKeepAlive, encode(LeaseKeepAliveRequest, leases[0] ?? {})]
        : [METHODS.RenewLeases, encode(RenewLeasesRequest, { leases })];
    this.#inFlight.set(++this.#lastRequestId, { leaseIds });
    this.#ports.send(this.#lastRequestId, method, request, /* isDetached */ false);
  }

  /** As in etcd, responses have the order of their requests. */
  #receiveResult(id: number, received: Result): void {
    const request = this.#inFlight.get(id);
    if (request !== undefined) request.result = received;
    for (const [oldestRequestId, { leaseIds, result }] of this.#inFlight) {
      if (result === undefined || this.#hasEnded) return;
      this.#inFlight.delete(oldestRequestId);
      this.#answer(leaseIds, result);
    }
  }

  #answer(leaseIds: readonly Int64[], result: Result): void {
    if (result.outcome === 'ok' && leaseIds.length === 1) this.#write(result.payload);
    else if (result.outcome === 'ok') {
      const { header, leases } = decode(RenewLeasesResponse, result.payload);
      // Concatenated protobuf messages merge into one, so the header is encoded only once.
      const encodedHeader = encode(LeaseKeepAliveResponse, { header });
      for (const lease of leases) this.#write(encodedHeader, encode(LeaseKeepAliveResponse, lease));
    } else if (result.outcome === 'refused' && leaseIds.length > 1) {
      // Retry one by one, so that the leases before the refused lease are renewed, as in etcd.
      this.#unbatchedLeft = leaseIds.length;
      this.#queue.unshift(...leaseIds);
    } else {
      // etcd reports "no leader" for keep-alives, not a timeout. The code `leader-required` has that text.
      this.#end(
        result.code === 'no-leader' ? createFailure('leader-required', result.message) : result,
      );
    }
  }

  #write(...parts: Uint8Array[]): void {
    if (!this.#ports.write(parts)) this.#isOutputFull = true;
  }

  #end(failure: Failure | null): void {
    this.#hasEnded = true;
    this.#ports.end(failure);
  }
}

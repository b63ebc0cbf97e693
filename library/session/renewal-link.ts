/**
 * Keeps a program's own transfers from costing it a lease. A connection delivers in order, so a renewal or its answer
 * can wait behind any amount of writes, reads and watch events. A limit on the calls in flight would not prevent that:
 * nobody knows the size of an answer, and one value can take longer than a time to live.
 *
 * So if a renewal is late while its link is busy, a copy goes over a second link to the same address, which carries
 * nothing else. Renewing twice does no harm, and the session ignores the second answer. The session sees one link.
 * The keep-alive of the session counts as a renewal. Otherwise the session or its login would end during an upload.
 */
import { METHODS } from '#core/api/methods.js';
import {
  Outcome,
  RequestKind,
  type Reply,
  type Request,
  type Welcome,
} from '#core/envelope/frames.js';
import type { ClusterMark } from './addresses.js';

/** A renewal is late after this time, or after this part of its timeout. The rest is for dialling on a full line. */
const LATE_MS_MAX = 500;
const LATE_FRACTION = 1 / 8;
/** A link is busy if it reports progress, or if this many bytes of replies arrive while a renewal waits. */
const BUSY_BYTES = 16 * 1024;
const REDIAL_MS = 500;

/** The second link. */
export interface RenewalPorts {
  /** `onSecondConnected` or `onSecondLost` follows. */
  dial(): void;
  send(requests: Request[]): void;
  /** No event follows. */
  hangUp(): void;
}

interface Renewal {
  readonly request: Request;
  readonly lateAt: number;
  bytesUntilBusy: number;
  isCopied: boolean;
}

export class RenewalLink {
  readonly #ports: RenewalPorts;
  /** The renewals that the first link has not answered, by their id. */
  readonly #renewals = new Map<number, Renewal>();
  #cluster: ClusterMark | null = null;
  #phase: 'none' | 'dialing' | 'up' = 'none';
  #redialAt = -Infinity;

  constructor(ports: RenewalPorts) {
    this.#ports = ports;
  }

  /** The first link has got a greeting. */
  onWelcome({ clusterId, origin = 0 }: Welcome): void {
    this.#cluster = { clusterId, origin };
  }

  /** These requests were sent on the first link. */
  onSent(requests: readonly Request[], now: number): void {
    for (const request of requests) {
      const renewsSession = request.kind === RequestKind.keepAlive;
      if (!renewsSession && request.method !== METHODS.LeaseKeepAlive.number) continue;
      const lateAt = now + Math.min(LATE_MS_MAX, request.timeoutMs * LATE_FRACTION);
      this.#renewals.set(request.id, {
        request,
        lateAt,
        bytesUntilBusy: BUSY_BYTES,
        isCopied: false,
      });
    }
  }

  /** A slow transfer on the first link has advanced. */
  onProgress(now: number): void {
    this.#onBytes(BUSY_BYTES, now);
  }

  /** These replies have arrived on the first link. */
  onReplies(replies: readonly Reply[], now: number): void {
    if (this.#renewals.size === 0) return;
    let bytes = 0;
    let isInTime = false;
    for (const { id, payload } of replies) {
      bytes += payload.length;
      isInTime ||= now < (this.#renewals.get(id)?.lateAt ?? -Infinity);
      this.#renewals.delete(id);
    }
    if (isInTime && this.#renewals.size === 0) this.close();
    else this.#onBytes(bytes, now);
  }

  /** Behind a load balancer, the second link may reach another cluster, which knows nothing of the lease. */
  onSecondConnected({ clusterId, origin = 0 }: Welcome, now: number): void {
    if (clusterId === this.#cluster?.clusterId && origin === this.#cluster.origin) {
      this.#phase = 'up';
      this.#sendCopies();
    } else this.#giveUpSecond(now);
  }

  /** Returns the replies for the session. A failure says nothing about the first link, so another link is tried. */
  onSecondReplies(replies: readonly Reply[], now: number): Reply[] {
    const successes = replies.filter(({ outcome }) => outcome === Outcome.ok);
    for (const { id } of successes) this.#renewals.delete(id);
    if (successes.length < replies.length) this.#giveUpSecond(now);
    return successes;
  }

  onSecondLost(now: number): void {
    this.#phase = 'none';
    this.#redialAt = now + REDIAL_MS;
    for (const renewal of this.#renewals.values()) renewal.isCopied = false;
  }

  /** Closes the second link, if there is one. */
  close(): void {
    if (this.#phase !== 'none') this.#ports.hangUp();
    this.#phase = 'none';
  }

  #giveUpSecond(now: number): void {
    this.close();
    this.onSecondLost(now);
  }

  /** Only the bytes of the first link cause a copy. So the second link never hides that the first one is dead. */
  #onBytes(bytes: number, now: number): void {
    let isHeldUp = false;
    for (const renewal of this.#renewals.values()) {
      renewal.bytesUntilBusy -= bytes;
      isHeldUp ||= renewal.bytesUntilBusy <= 0 && now >= renewal.lateAt;
    }
    if (!isHeldUp) return;

    if (this.#phase === 'up') this.#sendCopies();
    else if (this.#phase === 'none' && now >= this.#redialAt) {
      this.#phase = 'dialing';
      this.#ports.dial();
    }
  }

  #sendCopies(): void {
    const waiting = [...this.#renewals.values()].filter(({ isCopied }) => !isCopied);
    for (const renewal of waiting) renewal.isCopied = true;
    if (waiting.length > 0) this.#ports.send(waiting.map(({ request }) => request));
  }
}

/** Watches one node: receives its reports over a stream, and opens the stream again when it breaks. */
import type { ClientReadableStream } from '@grpc/grpc-js';
import { performance } from 'node:perf_hooks';
import { NodeObserver } from '../../runtime/rpc/admin/observer.js';
import type { NodeReport } from '../../proto/generated/relevo/v1/observe.js';
import type { TlsIdentity } from '../../runtime/tls/index.js';

const REDIAL_MS = 500;
/** A node reports every second. After this time without a report it counts as silent. */
const SILENT_MS = 1_600;

export interface WatchedNode {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
}

export interface NodeAccess {
  readonly identity: TlsIdentity | null;
  readonly token: () => string | undefined;
}

/** What the page knows about one node. */
export type NodeReports = Pick<NodeWatch, 'id' | 'report' | 'silentMs' | 'isSilent' | 'close'>;

export class NodeWatch {
  readonly id: number;
  readonly #address: string;
  readonly #access: NodeAccess;
  #observer: NodeObserver | null = null;
  readonly #told: (report: NodeReport) => void;
  #call: ClientReadableStream<NodeReport> | null = null;
  #redial: NodeJS.Timeout | null = null;
  #isClosed = false;
  /** The newest report; null: there is none yet. */
  report: NodeReport | null = null;
  #heardAt = -Infinity;

  constructor(
    { id, address }: WatchedNode,
    access: NodeAccess,
    told: (report: NodeReport) => void,
  ) {
    this.id = id;
    this.#address = address;
    this.#access = access;
    this.#told = told;
    this.#dial();
  }

  /** Milliseconds since the newest report. */
  get silentMs(): number {
    return performance.now() - this.#heardAt;
  }

  get isSilent(): boolean {
    return this.silentMs > SILENT_MS;
  }

  close(): void {
    this.#isClosed = true;
    if (this.#redial !== null) clearTimeout(this.#redial);
    this.#call?.cancel();
    this.#observer?.close();
  }

  #dial(): void {
    this.#redial = null;
    // A new connection each time: gRPC waits longer and longer before it dials a failed one again.
    this.#observer?.close();
    this.#observer = new NodeObserver(this.#address, this.#access.identity, this.#access.token());
    const call = this.#observer.observe();
    this.#call = call;
    call.on('data', (report: NodeReport) => {
      this.report = report;
      this.#heardAt = performance.now();
      this.#told(report);
    });
    // An error is always followed by `close`.
    call.on('error', () => undefined);
    call.on('close', () => {
      this.#call = null;
      if (!this.#isClosed) this.#redial = setTimeout(() => this.#dial(), REDIAL_MS);
    });
  }
}

/**
 * Receives the reports of one node over the stream `Observer.Observe`, and reconnects when the stream breaks.
 * `ClusterWatch` has one for each member while a dashboard is open.
 */
import type { ClientReadableStream } from '@grpc/grpc-js';
import type { NodeReport } from '#proto/generated/relevo/v1/observe.js';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import type { TlsIdentity } from '#runtime/tls/index.js';

const RECONNECT_MS = 500;
/** A node reports every second. After this time without a report it counts as silent. */
const SILENT_MS = 1_600;

export interface WatchedNode {
  readonly id: number;
  /** The node's address for clients, as `host:port`. */
  readonly address: string;
}

export interface NodeAccess {
  readonly identity: TlsIdentity | null;
  readonly token: () => string | undefined;
}

/** A source of reports about one node. router-reports.ts is the source for a member of etcd. */
export type NodeReports = Pick<NodeWatch, 'id' | 'report' | 'silentMs' | 'isSilent' | 'close'>;

export class NodeWatch {
  readonly id: number;
  readonly #address: string;
  readonly #access: NodeAccess;
  #observer: NodeObserver | null = null;
  readonly #onReport: (report: NodeReport) => void;
  #stream: ClientReadableStream<NodeReport> | null = null;
  #reconnectTimer: NodeJS.Timeout | undefined;
  #isClosed = false;
  /** The newest report, or null before the first one. */
  report: NodeReport | null = null;
  #receivedAt = -Infinity;
  /** Whether the newest report came over the open stream. If not, it may describe a process that has ended. */
  #isReportCurrent = false;

  constructor(
    { id, address }: WatchedNode,
    access: NodeAccess,
    onReport: (report: NodeReport) => void,
  ) {
    this.id = id;
    this.#address = address;
    this.#access = access;
    this.#onReport = onReport;
    this.#connect();
  }

  /** Milliseconds since the newest report, or Infinity before the first one. */
  get silentMs(): number {
    return performance.now() - this.#receivedAt;
  }

  get isSilent(): boolean {
    return !this.#isReportCurrent || this.silentMs > SILENT_MS;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#reconnectTimer);
    this.#stream?.cancel();
    this.#observer?.close();
  }

  #connect(): void {
    // Each attempt uses a new channel, because gRPC's backoff would delay the reconnection of the old one.
    this.#observer?.close();
    this.#observer = new NodeObserver(this.#address, this.#access.identity, this.#access.token());
    const stream = this.#observer.observe();
    this.#stream = stream;
    stream.on('data', (report: NodeReport) => {
      this.report = report;
      this.#receivedAt = performance.now();
      this.#isReportCurrent = true;
      this.#onReport(report);
    });
    // Errors need no handling, because `close` always follows and reconnects.
    stream.on('error', () => undefined);
    stream.on('close', () => {
      this.#stream = null;
      this.#isReportCurrent = false;
      if (!this.#isClosed) this.#reconnectTimer = setTimeout(() => this.#connect(), RECONNECT_MS);
    });
  }
}

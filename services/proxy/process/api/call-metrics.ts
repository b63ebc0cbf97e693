/**
 * Measures the calls of the API. The metrics have etcd's names and labels, so that existing
 * dashboards and alerts for etcd work with the proxy. As in etcd, calls through the JSON gateway count too.
 */
import { Status } from '#core/api/errors.js';
import type { Method } from '#core/api/methods.js';
import { addDuration, newDurations } from '#core/diagnostics/durations.js';
import { bucketReading } from '#runtime/lifecycle/index.js';
import type { EncodedMessage } from '#runtime/rpc/transport/encoded-message.js';
import type { Metrics } from '#runtime/telemetry/index.js';
import { statusOfError } from './errors.js';
import type { ApiCall, Responses } from './handler.js';

/** The names of the gRPC statuses as Go spells them, by their number. */
const STATUS_NAMES = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
];
const OK = 0;
const LABELS = ['grpc_type', 'grpc_service', 'grpc_method'];
/** Prometheus' default histogram buckets, which etcd also uses for call durations. */
const BUCKET_BOUNDS_MS = [5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000];
/** A cancellation this close to the deadline counts as a timeout, because the client's timer fires before ours. */
const DEADLINE_SLACK_MS = 100;
/** 3.0 to 3.19. Other versions are labelled `unknown`, so that a client can't create unlimited time series. */
const API_VERSIONS: ReadonlySet<unknown> = new Set(
  Array.from({ length: 20 }, (_, minor) => `3.${minor}`),
);

export class MethodCounters {
  readonly labels: Readonly<Record<string, string>>;
  started = 0;
  readonly startedByVersion = new Map<string, number>();
  /** The calls that have ended, by gRPC status. */
  readonly handled = STATUS_NAMES.map(() => 0);
  readonly durations = newDurations(BUCKET_BOUNDS_MS);
  messagesReceived = 0;
  messagesSent = 0;
  bytesReceived = 0;
  bytesSent = 0;

  /** `isTimed` says whether the durations of the method's calls are exported. */
  constructor(
    { path, requestStream, responseStream }: Method,
    readonly isTimed: boolean,
  ) {
    const [, service = '', method = ''] = path.split('/');
    const streamType = requestStream ? 'bidi_stream' : 'server_stream';
    const type = responseStream ? streamType : 'unary';
    this.labels = { grpc_type: type, grpc_service: service, grpc_method: method };
  }

  countRequest(request: Uint8Array): Uint8Array {
    this.messagesReceived += 1;
    this.bytesReceived += request.length;
    return request;
  }

  countResponse<Response extends EncodedMessage>(response: Response): Response {
    this.messagesSent += 1;
    this.bytesSent += response.length;
    return response;
  }

  /** Returns a wrapper of the stream that counts each response. */
  countResponses(responses: Responses): Responses {
    return { ...responses, write: (response) => responses.write(this.countResponse(response)) };
  }

  /** Returns the time to pass to `countEnd`. */
  countStart({ apiVersion }: ApiCall): number {
    this.started += 1;
    const version = API_VERSIONS.has(apiVersion) ? String(apiVersion) : 'unknown';
    this.startedByVersion.set(version, (this.startedByVersion.get(version) ?? 0) + 1);
    return performance.now();
  }

  /** `error` is what the handler has thrown, if anything. */
  countEnd({ signal, deadline }: ApiCall, startedAt: number, error?: unknown): void {
    let status = error === undefined ? OK : statusOfError(error);
    if (signal.aborted) {
      const isTimeout = Date.now() + DEADLINE_SLACK_MS >= deadline;
      status = isTimeout ? Status.deadlineExceeded : Status.cancelled;
    }
    const index = status < STATUS_NAMES.length ? status : Status.unknown;
    this.handled[index] = (this.handled[index] ?? 0) + 1;
    addDuration(this.durations, performance.now() - startedAt);
  }
}

/** The counters of all methods. */
export class CallMetrics {
  readonly #methods: MethodCounters[] = [];

  constructor(metrics: Metrics) {
    addCallMetrics(metrics, this.#methods);
    metrics.counter(
      'etcd_server_client_requests_total',
      'Calls that have begun, by the version of their client.',
      () => ['unary', 'stream'].flatMap((type) => callsByVersion(this.#methods, type)),
      ['client_api_version', 'type'],
    );
  }

  add(method: Method, isTimed: boolean): MethodCounters {
    const counters = new MethodCounters(method, isTimed);
    this.#methods.push(counters);
    return counters;
  }
}

function callsByVersion(all: readonly MethodCounters[], type: string) {
  const totals = new Map<string, number>();
  for (const { labels, startedByVersion } of all) {
    const methodType = labels['grpc_type'] === 'unary' ? 'unary' : 'stream';
    if (methodType !== type) continue;
    for (const [version, calls] of startedByVersion)
      totals.set(version, (totals.get(version) ?? 0) + calls);
  }
  return [...totals].map(([version, value]) => ({
    labels: { client_api_version: version, type },
    value,
  }));
}

/** Exports every series from the start, even at zero. Otherwise Prometheus' `rate()` would miss the first calls. */
function addCallMetrics(metrics: Metrics, all: readonly MethodCounters[]): void {
  type Count = 'started' | 'messagesReceived' | 'messagesSent';
  const addByMethod = (name: string, help: string, field: Count): void => {
    const read = () => all.map((method) => ({ labels: method.labels, value: method[field] }));
    metrics.counter(name, help, read, LABELS);
  };
  addByMethod('grpc_server_started_total', 'Calls that have begun.', 'started');
  addByMethod('grpc_server_msg_received_total', 'Messages from clients.', 'messagesReceived');
  addByMethod('grpc_server_msg_sent_total', 'Messages to clients.', 'messagesSent');
  metrics.counter(
    'etcd_network_client_grpc_received_bytes_total',
    'Bytes of the messages from clients.',
    () => all.reduce((sum, { bytesReceived }) => sum + bytesReceived, 0),
  );
  metrics.counter(
    'etcd_network_client_grpc_sent_bytes_total',
    'Bytes of the messages to clients.',
    () => all.reduce((sum, { bytesSent }) => sum + bytesSent, 0),
  );
  metrics.counter(
    'grpc_server_handled_total',
    'Calls that have ended, by status.',
    () =>
      all.flatMap(({ labels, handled }) =>
        STATUS_NAMES.map((code, index) => ({
          labels: { ...labels, grpc_code: code },
          value: handled[index] ?? 0,
        })),
      ),
    [...LABELS, 'grpc_code'],
  );
  metrics.bucketed(
    'grpc_server_handling_seconds',
    'Time from the request of a unary call to its response.',
    BUCKET_BOUNDS_MS.map((ms) => ms / 1_000),
    LABELS,
    () =>
      all
        .filter(({ isTimed }) => isTimed)
        .map(({ durations, labels }) => bucketReading(durations, labels)),
  );
}

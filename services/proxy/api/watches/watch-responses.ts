/**
 * Encodes and writes the responses of one `WatchStream`, and records which revisions its client has seen. Clients match
 * on the fields and texts, so these are exactly etcd's. Source: server/etcdserver/api/v3rpc/watch.go.
 */
import { encode, totalLength, type Int64 } from '#core/protobuf/index.js';
import { WatchResponse } from '#proto/generated/messages.js';
import type { CallPorts, Failure, Headers } from '../machine.js';
import type { ServedWatch } from './served-watch.js';
import { splitIntoFragments, type EncodedEvent, type EventGroup } from './watch-updates.js';

/** The watch id in responses that concern no watch, or all of them. */
const NO_WATCH = -1;

/** Why a watch is not created. */
export const REFUSALS = {
  negativeRevision: 'etcdserver: mvcc: required revision has been compacted',
  emptyRange: 'mvcc: watcher range is empty',
  duplicateId: 'mvcc: duplicate watch ID provided on the WatchStream',
} as const;

/** The gRPC status for each authentication error. etcd includes that status in the cancel reason. */
const STATUS_NAMES = new Map([
  ['permission-denied', 'PermissionDenied'],
  ['login-expired', 'Unauthenticated'],
  ['not-authenticated', 'InvalidArgument'],
]);

/** Returns the `cancel_reason` that etcd would give for this failure. */
export function formatCancelReason({ code, message }: Failure): string {
  const status = STATUS_NAMES.get(code);
  return status === undefined ? message : `rpc error: code = ${status} desc = ${message}`;
}

type ResponseFields = Partial<Omit<WatchResponse, 'events' | 'header'>>;

export class WatchResponses {
  /** Whether the output buffer is full. `WatchStream` resets this when the buffer has drained. */
  isFull = false;
  /** The client has seen events or progress up to this revision. */
  reportedRevision = 0;
  readonly #ports: Pick<CallPorts, 'write'>;
  readonly #headers: Headers;
  readonly #fragmentBytesMax: number;
  /** The last header, because one revision often goes to many watches in a row. */
  #header: {
    readonly revision: number;
    readonly term: number;
    readonly encoded: Uint8Array;
  } | null = null;

  constructor(ports: Pick<CallPorts, 'write'>, headers: Headers, fragmentBytesMax: number) {
    this.#ports = ports;
    this.#headers = headers;
    this.#fragmentBytesMax = fragmentBytesMax;
  }

  /** Confirms a new watch. A client that has named no start revision resumes after the revision in this header. */
  writeCreated({ id, createdRevision }: Pick<ServedWatch, 'id' | 'createdRevision'>): void {
    this.reportedRevision = Math.max(this.reportedRevision, createdRevision);
    this.#write({ watchId: id, created: true }, createdRevision);
  }

  writeRefused(cancelReason: string): void {
    this.#write({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
  }

  writeCanceled(watchId: Int64, cancelReason = ''): void {
    this.#write({ watchId, canceled: true, cancelReason });
  }

  /** Ends a watch whose next events are compacted. The header's revision is 0, as in etcd. */
  writeCompacted(watchId: Int64, compactRevision: number, cancelReason: string): void {
    this.#write({ watchId, canceled: true, compactRevision, cancelReason }, 0);
  }

  /** Writes all fragments in a row, because etcd's Go client drops the responses of other watches between them. */
  writeEvents(watch: ServedWatch, { revision, events }: EventGroup): void {
    const watchId = watch.id;
    this.#recordReported(watch, revision);
    if (!watch.request.fragment) {
      this.#write({ watchId }, revision, events);
      return;
    }
    const eventBytesMax =
      this.#fragmentBytesMax - totalLength(this.#encode({ watchId, fragment: true }, revision, []));
    const fragments = splitIntoFragments(events, eventBytesMax);
    for (const part of fragments) {
      this.#write({ watchId, fragment: part !== fragments.at(-1) }, revision, part);
    }
  }

  writeProgress(watch: ServedWatch): void {
    this.#recordReported(watch, watch.revision);
    this.#write({ watchId: watch.id }, watch.revision);
  }

  writeStreamProgress(watches: Iterable<ServedWatch>, revision: number): void {
    for (const watch of watches) this.#recordReported(watch, revision);
    this.#write({ watchId: NO_WATCH }, revision);
  }

  #recordReported(watch: ServedWatch, revision: number): void {
    watch.reportedRevision = revision;
    this.reportedRevision = Math.max(this.reportedRevision, revision);
  }

  #write(
    fields: ResponseFields,
    revision = this.#headers.revision,
    events: readonly EncodedEvent[] = [],
  ): void {
    if (!this.#ports.write(this.#encode(fields, revision, events))) this.isFull = true;
  }

  #encode(fields: ResponseFields, revision: number, events: readonly EncodedEvent[]): Uint8Array[] {
    const header = this.#headers.header(revision);
    if (this.#header?.revision !== revision || this.#header.term !== header.raftTerm) {
      this.#header = {
        revision,
        term: header.raftTerm,
        encoded: encode(WatchResponse, { header }).slice(),
      };
    }
    return [this.#header.encoded, encode(WatchResponse, fields), ...events];
  }
}

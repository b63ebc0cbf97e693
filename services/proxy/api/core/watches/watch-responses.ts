/** Writes the responses of one watch stream, with etcd's fields and texts. Source: server/etcdserver/api/v3rpc/watch.go. */
import { encode, type Int64 } from '../../../../../core/protobuf/index.js';
import { WatchResponse } from '../../../../../proto/generated/messages.js';
import type { CallPorts, Failure, Headers } from '../machine.js';
import type { ServedWatch } from './served-watch.js';
import { fragmentsOf, type EncodedEvent, type EventGroup } from './watch-updates.js';

/** In responses that concern no watch, or all of them. */
const NO_WATCH = -1;

/** Why a watch is not created. */
export const REFUSALS = {
  negativeRevision: 'etcdserver: mvcc: required revision has been compacted',
  emptyRange: 'mvcc: watcher range is empty',
  duplicateId: 'mvcc: duplicate watch ID provided on the WatchStream',
} as const;

/** etcd gives these reasons in the form in which Go prints a gRPC error. */
const STATUS_NAMES = new Map([
  ['permission-denied', 'PermissionDenied'],
  ['login-expired', 'Unauthenticated'],
  ['not-authenticated', 'InvalidArgument'],
]);

export function reasonOf({ code, message }: Failure): string {
  const status = STATUS_NAMES.get(code);
  return status === undefined ? message : `rpc error: code = ${status} desc = ${message}`;
}

type Fields = Partial<Omit<WatchResponse, 'events' | 'header'>>;

export class WatchResponses {
  /** The client has not read enough of what was written. */
  isFull = false;
  /** The client has seen events or progress up to this revision. */
  newest = 0;
  readonly #ports: Pick<CallPorts, 'write'>;
  readonly #headers: Headers;
  readonly #fragmentBytesMax: number;

  constructor(ports: Pick<CallPorts, 'write'>, headers: Headers, fragmentBytesMax: number) {
    this.#ports = ports;
    this.#headers = headers;
    this.#fragmentBytesMax = fragmentBytesMax;
  }

  /** A client that has named no revision continues after the one in this header. */
  created({ id, createdAt }: Pick<ServedWatch, 'id' | 'createdAt'>): void {
    this.newest = Math.max(this.newest, createdAt);
    this.#write({ watchId: id, created: true }, createdAt);
  }

  refused(cancelReason: string): void {
    this.#write({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
  }

  canceled(watchId: Int64, cancelReason = ''): void {
    this.#write({ watchId, canceled: true, cancelReason });
  }

  /** The header has no revision, as in etcd. */
  compacted(watchId: Int64, compactRevision: number, cancelReason: string): void {
    this.#write({ watchId, canceled: true, compactRevision, cancelReason }, 0);
  }

  /** All fragments follow each other: etcd's Go client drops the responses of other watches that come between them. */
  events(watch: ServedWatch, { revision, events }: EventGroup): void {
    const watchId = watch.id;
    this.#tell(watch, revision);
    if (!watch.request.fragment) {
      this.#write({ watchId }, revision, events);
      return;
    }
    const room =
      this.#fragmentBytesMax - this.#encode({ watchId, fragment: true }, revision).length;
    const fragments = fragmentsOf(events, room);
    for (const part of fragments) {
      this.#write({ watchId, fragment: part !== fragments.at(-1) }, revision, part);
    }
  }

  progress(watch: ServedWatch): void {
    this.#tell(watch, watch.revision);
    this.#write({ watchId: watch.id }, watch.revision);
  }

  progressOfAll(watches: Iterable<ServedWatch>, revision: number): void {
    for (const watch of watches) this.#tell(watch, revision);
    this.#write({ watchId: NO_WATCH }, revision);
  }

  #tell(watch: ServedWatch, revision: number): void {
    watch.told = revision;
    this.newest = Math.max(this.newest, revision);
  }

  #write(
    fields: Fields,
    revision = this.#headers.revision,
    events: readonly EncodedEvent[] = [],
  ): void {
    if (!this.#ports.write([this.#encode(fields, revision), ...events])) this.isFull = true;
  }

  #encode(fields: Fields, revision: number): Uint8Array {
    return encode(WatchResponse, { ...fields, header: this.#headers.header(revision) });
  }
}

/**
 * Receives a snapshot from another node. It stores the bytes in order, and verifies the complete file. Every node has
 * the same bytes, so a new leader can continue an interrupted transfer.
 */
import { logIndex, type SnapshotMeta } from '../../raft/index.js';
import { SnapshotReader, type SnapshotContents } from './snapshot-file.js';
import { snapshotPath, DATA, PARTIAL } from '../paths.js';
import { membershipText } from '../log/entry-line.js';
import { submit, submitAll, type Requests } from '../disk/requests.js';
import type { StorageRules } from '../rules.js';
import { finishFile, writePart } from '../log/segments.js';
import type { Owner, StateReader, StorageEvent } from '../types.js';

interface Incoming {
  readonly meta: SnapshotMeta;
  readonly reader: SnapshotReader;
  /** stored <= submitted <= meta.size */
  stored: number;
  submitted: number;
  /** Set when the file is complete and verified. */
  contents: SnapshotContents | null;
  /** True when the `StateReader` is finished with the lines. Then the file is renamed. */
  finished: boolean;
}

export class SnapshotReceiver {
  readonly #requests: Requests;
  readonly #rules: StorageRules;
  readonly #owner: Owner;
  readonly #state: StateReader;
  /** The snapshot that is being received, or null. */
  incoming: Incoming | null = null;

  /** `reader` receives the lines of the state as they arrive.  */
  constructor(requests: Requests, rules: StorageRules, owner: Owner, reader: StateReader) {
    this.#requests = requests;
    this.#rules = rules;
    this.#owner = owner;
    this.#state = reader;
  }

  /** Stores the next bytes. If they do not continue the file, reports the offset that is needed. */
  store(meta: SnapshotMeta, offset: number, data: Uint8Array): StorageEvent[] {
    const incoming = this.#incomingOf(meta);
    const end = offset + data.length;
    if (offset !== incoming.submitted || end > meta.size) {
      const waits = incoming.submitted !== incoming.stored || incoming.contents !== null;
      return waits ? [] : [storedEvent(meta, incoming.stored)];
    }
    if (data.length === 0 && end < meta.size) return [storedEvent(meta, incoming.stored)];
    const path = partial(meta);
    incoming.reader.feed(data);
    incoming.submitted = end;
    const done = { for: 'incoming-write', index: meta.index, offset: end } as const;
    submit(this.#requests, 'snapshot', writePart(path, offset, data), done);
    return [];
  }

  #incomingOf(meta: SnapshotMeta): Incoming {
    const known = this.incoming;
    if (known !== null && isSame(known.meta, meta)) return known;
    this.#drop();
    const counts = { stored: 0, submitted: 0, contents: null, finished: false };
    this.incoming = { meta, reader: new SnapshotReader(this.#state), ...counts };
    return this.incoming;
  }

  /** The bytes up to `offset` are written. After the last ones, the file is verified. */
  written(index: number, offset: number): StorageEvent[] {
    const incoming = this.incoming;
    if (incoming?.meta.index !== index || offset > incoming.submitted) return [];
    const { meta } = incoming;
    incoming.stored = offset;
    if (offset < meta.size) return [storedEvent(meta, offset)];
    const contents = incoming.reader.finish();
    const fault = typeof contents === 'string' ? contents : faultOf(contents, meta, this.#owner);
    if (typeof contents === 'string' || fault !== null) return this.reject(meta, fault ?? '');
    incoming.contents = contents;
    return [];
  }

  /** True if the file is complete, and the `StateReader` still has work to do. */
  get isFinishing(): boolean {
    const incoming = this.incoming;
    return incoming !== null && incoming.contents !== null && !incoming.finished;
  }

  /** Does a part of the reader's remaining work on a complete file. When it is finished, the file is renamed. */
  finish(): StorageEvent[] {
    const incoming = this.incoming;
    if (incoming === null || !this.isFinishing || this.#state.finish?.() === false) return [];
    const { meta } = incoming;
    const { fault = null } = this.#state;
    if (fault !== null) return this.reject(meta, fault);
    incoming.finished = true;
    const operations = finishFile(partial(meta), snapshotPath(meta.index), DATA, this.#rules);
    submitAll(this.#requests, 'snapshot', operations, {
      for: 'incoming-rename',
      index: meta.index,
    });
    return [];
  }

  /** The file has its final name. Returns its contents. */
  renamed(index: number): SnapshotContents | null {
    const incoming = this.incoming;
    if (incoming?.meta.index !== index) return null;
    this.incoming = null;
    return incoming.contents;
  }

  /** Removes the received bytes and starts the transfer again. */
  reject(meta: SnapshotMeta, reason: string): StorageEvent[] {
    this.#drop();
    const index = logIndex(meta.index);
    return [{ type: 'snapshot-rejected', index, reason }, storedEvent(meta, 0)];
  }

  #drop(): void {
    const incoming = this.incoming;
    this.incoming = null;
    // Removes the lines that the reader has received, because they are no longer valid and use memory.
    this.#state.begin?.();
    if (incoming === null || incoming.submitted === 0) return;
    submit(this.#requests, 'snapshot', { op: 'remove', path: partial(incoming.meta) });
  }
}

const partial = ({ index }: SnapshotMeta): string => snapshotPath(index) + PARTIAL;

const storedEvent = ({ index }: SnapshotMeta, offset: number): StorageEvent => ({
  type: 'snapshot-stored',
  index,
  offset,
});

const isSame = (one: SnapshotMeta, other: SnapshotMeta): boolean =>
  one.index === other.index && one.term === other.term && one.size === other.size;

function faultOf(
  { header, meta }: SnapshotContents,
  announced: SnapshotMeta,
  owner: Owner,
): string | null {
  if (header.clusterId !== owner.clusterId) {
    return `it belongs to cluster ${header.clusterId}, and this node belongs to cluster ${owner.clusterId}`;
  }
  if (!isSame(meta, announced)) {
    return `it is of index ${meta.index}, term ${meta.term}, and ${announced.index}, term ${announced.term} was announced`;
  }
  const members = membershipText(meta.membership);
  return members === membershipText(announced.membership)
    ? null
    : `its members are ${members}, and others were announced`;
}

/**
 * Stores the snapshot that the leader sends to a follower that is far behind (InstallSnapshot in the Raft paper).
 * `Storage` passes the chunks here. The chunks go into a temporary file, which gets its final name only after it is
 * verified. A snapshot has the same bytes on every node, so a new leader can continue an interrupted transfer.
 *
 * The state is loaded from the file, and only when the file is complete and its checksum is right. Until then the node
 * needs no memory for the new state, and from then on the node may free its old state.
 */
import { logIndex, type SnapshotMeta } from '../../raft/index.js';
import { NO_READER, SnapshotReader, type SnapshotContents } from './snapshot-file.js';
import { snapshotPath, SNAPSHOTS, PARTIAL } from '../paths.js';
import { membershipText } from '../log/entry-line.js';
import type { DiskRequests } from '../disk/requests.js';
import type { StorageRules } from '../rules.js';
import type { Owner, StateReader, StorageEvent } from '../types.js';
import { writePart, finishFile, syncOnTheWay } from '../disk/file-operations.js';
import { check, checkEqual } from '../../invariants/checks.js';

interface Incoming {
  readonly meta: SnapshotMeta;
  /** `reading` passes the lines of the file to the `StateReader`, and `indexing` lets that reader finish its work. */
  phase: 'receiving' | 'reading' | 'indexing' | 'renaming';
  /**
   * The reader that verifies the bytes as they arrive. A second reader replaces it, and verifies the bytes as they are
   * read back.
   */
  fileReader: SnapshotReader;
  /** How many bytes the disk has written, and how many bytes were submitted to the disk. */
  storedBytes: number;
  submittedBytes: number;
  /** The description of the file. It is null until the file is complete and verified. */
  contents: SnapshotContents | null;
}

/** How much of the file is loaded in one event, by default. */
const READ_BYTES = 256 * 1024;

export class SnapshotReceiver {
  readonly #requests: DiskRequests;
  readonly #rules: StorageRules;
  readonly #owner: Owner;
  readonly #stateReader: StateReader;
  readonly #readBytes: number;
  #incoming: Incoming | null = null;

  /** `reader` loads the state machine from the lines of the file, `readBytes` at a time. */
  constructor(
    requests: DiskRequests,
    rules: StorageRules,
    owner: Owner,
    reader: StateReader,
    readBytes = READ_BYTES,
  ) {
    this.#readBytes = readBytes;
    this.#requests = requests;
    this.#rules = rules;
    this.#owner = owner;
    this.#stateReader = reader;
  }

  /**
   * Stores the next bytes, or starts again at offset 0. If the bytes do not continue the file, reports the offset that
   * is needed.
   */
  store(meta: SnapshotMeta, offset: number, data: Uint8Array): StorageEvent[] {
    const incoming = this.#continueOrStart(meta, offset);
    const end = offset + data.length;
    if (offset !== incoming.submittedBytes || end > meta.size) {
      // If a write is in progress or the file is complete, a later event answers the leader.
      const isBusy = incoming.submittedBytes !== incoming.storedBytes || incoming.contents !== null;
      return isBusy ? [] : [storedEvent(meta, incoming.storedBytes)];
    }
    if (data.length === 0 && end < meta.size) return [storedEvent(meta, incoming.storedBytes)];
    const path = partialPath(meta);
    incoming.fileReader.feed(data);
    incoming.submittedBytes = end;
    const purpose = { for: 'incoming-write', index: meta.index, offset: end } as const;
    this.#requests.submit('snapshot', writePart(path, offset, data), purpose);
    this.#requests.submitAll('snapshot', syncOnTheWay(path, offset, end));
    return [];
  }

  #continueOrStart(meta: SnapshotMeta, offset: number): Incoming {
    const current = this.#incoming;
    if (current !== null && offset > 0 && isSameSnapshot(current.meta, meta)) return current;
    this.#discardTransfer();
    const progress = { storedBytes: 0, submittedBytes: 0, contents: null };
    this.#incoming = {
      meta,
      phase: 'receiving',
      fileReader: new SnapshotReader(NO_READER),
      ...progress,
    };
    return this.#incoming;
  }

  /** Handles the completion of the write up to `offset`. After the last write, it verifies the file. */
  onWritten(index: number, offset: number): StorageEvent[] {
    const incoming = this.#incoming;
    if (incoming?.meta.index !== index || offset > incoming.submittedBytes) return [];
    const { meta } = incoming;
    incoming.storedBytes = offset;
    if (offset < meta.size) return [storedEvent(meta, offset)];
    const contents = incoming.fileReader.finish();
    // A string says why the file is invalid.
    if (typeof contents === 'string') return this.reject(meta, contents);
    const fault = findMismatch(contents, meta, this.#owner);
    if (fault !== null) return this.reject(meta, fault);
    incoming.contents = contents;
    incoming.phase = 'reading';
    incoming.fileReader = new SnapshotReader(this.#stateReader);
    this.#read(meta, 0);
    return [];
  }

  #read(meta: SnapshotMeta, offset: number): void {
    const operation = {
      op: 'read',
      path: partialPath(meta),
      offset,
      length: this.#readBytes,
    } as const;
    this.#requests.submit('snapshot', operation, {
      for: 'incoming-read',
      index: meta.index,
      offset,
    });
  }

  /** Loads a part of the file that was read back. */
  onRead(index: number, offset: number, data: Uint8Array): StorageEvent[] {
    const incoming = this.#incoming;
    if (incoming?.meta.index !== index || incoming.phase !== 'reading') return [];
    const { meta, fileReader } = incoming;
    const hasMore = data.length > 0 && offset + data.length < meta.size;
    if (hasMore) this.#read(meta, offset + data.length);
    fileReader.feed(data);
    if (hasMore) return [];
    const contents = fileReader.finish();
    if (typeof contents === 'string') return this.reject(meta, contents);
    incoming.phase = 'indexing';
    return [];
  }

  /** What happens to the incoming snapshot now, or null if there is none. */
  get phase(): Incoming['phase'] | null {
    return this.#incoming?.phase ?? null;
  }

  /**
   * Lets the `StateReader` do another slice of work. After the last slice, this method renames the file, or rejects an
   * invalid state.
   */
  continueIndexing(): StorageEvent[] {
    const incoming = this.#incoming;
    if (incoming?.phase !== 'indexing' || this.#stateReader.finish?.() === false) return [];
    const { meta } = incoming;
    const { fault = null } = this.#stateReader;
    if (fault !== null) return this.reject(meta, fault);
    incoming.phase = 'renaming';
    const operations = finishFile(
      partialPath(meta),
      snapshotPath(meta.index),
      SNAPSHOTS,
      this.#rules,
    );
    this.#requests.submitAll('snapshot', operations, {
      for: 'incoming-rename',
      index: meta.index,
    });
    return [];
  }

  /** Handles the completion of the rename. Returns the snapshot, or null if another transfer has replaced it. */
  onRenamed(index: number): SnapshotContents | null {
    const incoming = this.#incoming;
    if (incoming?.meta.index !== index) return null;
    this.#incoming = null;
    return incoming.contents;
  }

  /** Removes the received bytes and starts the transfer again. */
  reject(meta: SnapshotMeta, reason: string): StorageEvent[] {
    this.#discardTransfer();
    const index = logIndex(meta.index);
    return [{ type: 'snapshot-rejected', index, reason }, storedEvent(meta, 0)];
  }

  /**
   * Removes an incomplete snapshot whose entries are committed here. A new leader with a longer log may send entries
   * instead of the remaining chunks. A complete file is left to `Storage`, because Raft waits for its result.
   */
  discardIfCommitted(commitIndex: number): void {
    if (this.#incoming === null) return;
    const { meta, submittedBytes } = this.#incoming;
    if (meta.index <= commitIndex && submittedBytes < meta.size) this.#discardTransfer();
  }

  #discardTransfer(): void {
    const incoming = this.#incoming;
    this.#incoming = null;
    // `begin` resets the reader, which frees the lines that it has received.
    this.#stateReader.begin?.();
    if (incoming === null || incoming.submittedBytes === 0) return;
    this.#requests.submit('snapshot', { op: 'remove', path: partialPath(incoming.meta) });
  }

  checkInvariants(): void {
    if (this.#incoming === null) return;
    const { meta, phase, storedBytes, submittedBytes, contents } = this.#incoming;
    check(
      'stored <= submitted <= size of the incoming snapshot',
      storedBytes <= submittedBytes && submittedBytes <= meta.size,
    );
    checkEqual(
      'a snapshot is received until it is verified',
      phase === 'receiving',
      contents === null,
    );

    const needsDisk = storedBytes < submittedBytes || phase === 'reading' || phase === 'renaming';
    if (this.#requests.stopped || !needsDisk) return;
    const requests = this.#requests.count('incoming-write', 'incoming-read', 'incoming-rename');
    check('an incoming snapshot that waits for the disk has a request there', requests > 0);
  }
}

const partialPath = ({ index }: SnapshotMeta): string => snapshotPath(index) + PARTIAL;

const storedEvent = ({ index }: SnapshotMeta, offset: number): StorageEvent => ({
  type: 'snapshot-stored',
  index,
  offset,
});

const isSameSnapshot = (a: SnapshotMeta, b: SnapshotMeta): boolean =>
  a.index === b.index && a.term === b.term && a.size === b.size;

/** Returns how the file differs from what the leader announced or from this node's cluster, or null. */
function findMismatch(
  { header, meta }: SnapshotContents,
  announced: SnapshotMeta,
  owner: Owner,
): string | null {
  if (header.clusterId !== owner.clusterId) {
    return `it belongs to cluster ${header.clusterId}, and this node belongs to cluster ${owner.clusterId}`;
  }
  if (!isSameSnapshot(meta, announced)) {
    return `it has index ${meta.index}, term ${meta.term}, and ${announced.index}, term ${announced.term} was announced`;
  }
  const members = membershipText(meta.membership);
  return members === membershipText(announced.membership)
    ? null
    : `its members are ${members}, and others were announced`;
}

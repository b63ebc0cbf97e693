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
import { check } from '../../invariants/checks.js';

/** The phases of a transfer, in their order. */
type Incoming = Receiving | Reading | Indexing | Renaming;

/** The chunks arrive, and are written to the temporary file. */
interface Receiving {
  readonly phase: 'receiving';
  readonly meta: SnapshotMeta;
  /** Verifies the bytes as they arrive, and ignores the state in them. */
  readonly verifier: SnapshotReader;
  /** How many bytes the disk has written, and how many bytes were submitted to the disk. */
  storedBytes: number;
  submittedBytes: number;
}

/** In all later phases, the file is complete and verified. */
interface Verified {
  readonly meta: SnapshotMeta;
  readonly contents: SnapshotContents;
}

/** The file is read back. `loader` verifies the bytes again, and passes the lines to the `StateReader`. */
interface Reading extends Verified {
  readonly phase: 'reading';
  readonly loader: SnapshotReader;
}

/** The `StateReader` has all lines, and finishes its work in slices. */
interface Indexing extends Verified {
  readonly phase: 'indexing';
}

/** The file is synced, and gets its final name. */
interface Renaming extends Verified {
  readonly phase: 'renaming';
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
    // The file is complete, so a later event answers the leader.
    if (incoming.phase !== 'receiving') return [];

    const end = offset + data.length;
    if (offset !== incoming.submittedBytes || end > meta.size) {
      // If a write is in progress, its completion answers the leader.
      const isWriting = incoming.submittedBytes !== incoming.storedBytes;
      return isWriting ? [] : [storedEvent(meta, incoming.storedBytes)];
    }
    if (data.length === 0 && end < meta.size) return [storedEvent(meta, incoming.storedBytes)];

    const path = partialPath(meta);
    incoming.verifier.feed(data);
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
    const verifier = new SnapshotReader(NO_READER);
    this.#incoming = { phase: 'receiving', meta, verifier, storedBytes: 0, submittedBytes: 0 };
    return this.#incoming;
  }

  /**
   * Handles the completion of the write up to `offset`. After the last write, it verifies the file.
   *
   * The write may belong to a discarded transfer of the same snapshot:
   * 1. A write of snapshot 10 is in progress. A new leader sends snapshot 20, and the next leader sends 10 again.
   * 2. The old write completes, and may acknowledge bytes of the new transfer before the disk has written them.
   * That is harmless, because this offset only tells the leader which chunk to send. The old write is never the last
   * one of its file, so it cannot start the verification: after the last chunk, Raft passes on no chunk until the
   * snapshot is installed or rejected (`isInstalling`). For the same reason, no read or rename can complete late.
   */
  onWritten(index: number, offset: number): StorageEvent[] {
    const incoming = this.#incoming;
    if (incoming?.phase !== 'receiving' || incoming.meta.index !== index) return [];
    if (offset > incoming.submittedBytes) return [];

    incoming.storedBytes = offset;
    if (offset < incoming.meta.size) return [storedEvent(incoming.meta, offset)];
    return this.#verifyAndStartReading(incoming);
  }

  #verifyAndStartReading({ meta, verifier }: Receiving): StorageEvent[] {
    const contents = verifier.finish();
    // A string says why the file is invalid.
    if (typeof contents === 'string') return this.reject(meta, contents);
    const fault = findMismatch(contents, meta, this.#owner);
    if (fault !== null) return this.reject(meta, fault);

    const loader = new SnapshotReader(this.#stateReader);
    this.#incoming = { phase: 'reading', meta, contents, loader };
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
    if (incoming?.phase !== 'reading' || incoming.meta.index !== index) return [];

    const { meta, contents, loader } = incoming;
    const hasMore = data.length > 0 && offset + data.length < meta.size;
    if (hasMore) this.#read(meta, offset + data.length);
    loader.feed(data);
    if (hasMore) return [];

    const result = loader.finish();
    if (typeof result === 'string') return this.reject(meta, result);
    this.#incoming = { phase: 'indexing', meta, contents };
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

    const { meta, contents } = incoming;
    const { fault = null } = this.#stateReader;
    if (fault !== null) return this.reject(meta, fault);

    this.#incoming = { phase: 'renaming', meta, contents };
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
    if (incoming?.phase !== 'renaming' || incoming.meta.index !== index) return null;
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
    if (this.#incoming?.phase !== 'receiving') return;
    const { meta, submittedBytes } = this.#incoming;
    if (meta.index <= commitIndex && submittedBytes < meta.size) this.#discardTransfer();
  }

  #discardTransfer(): void {
    const incoming = this.#incoming;
    this.#incoming = null;
    // `begin` resets the reader, which frees the lines that it has received.
    this.#stateReader.begin?.();

    if (incoming === null) return;
    // Only the first write creates the file.
    if (incoming.phase === 'receiving' && incoming.submittedBytes === 0) return;
    this.#requests.submit('snapshot', { op: 'remove', path: partialPath(incoming.meta) });
  }

  checkInvariants(): void {
    const incoming = this.#incoming;
    if (incoming === null) return;
    if (incoming.phase === 'receiving') {
      const { meta, storedBytes, submittedBytes } = incoming;
      check(
        'stored <= submitted <= size of the incoming snapshot',
        storedBytes <= submittedBytes && submittedBytes <= meta.size,
      );
    }

    if (this.#requests.stopped || !waitsForDisk(incoming)) return;
    const requests = this.#requests.count('incoming-write', 'incoming-read', 'incoming-rename');
    check('an incoming snapshot that waits for the disk has a request there', requests > 0);
  }
}

function waitsForDisk(incoming: Incoming): boolean {
  if (incoming.phase === 'receiving') return incoming.storedBytes < incoming.submittedBytes;
  return incoming.phase === 'reading' || incoming.phase === 'renaming';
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

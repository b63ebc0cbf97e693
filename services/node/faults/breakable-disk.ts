/**
 * Wraps the real disk of a node, and makes it hang, be full, or fail while `ActiveFaults` has such a fault. So the
 * dashboard and the lessons can show these failures with real processes.
 */
import type {
  DiskCompletion,
  DiskErrorCode,
  DiskRequest,
  Steps,
} from '../../../core/storage/index.js';
import type { NodeDisk } from '../process/environment.js';
import type { ActiveFaults } from './active-faults.js';

/** The operations that fail on a full disk. */
const NEEDS_SPACE: ReadonlySet<DiskRequest['op']> = new Set([
  'append',
  'append-sync',
  'write-file',
]);
/** The operations that fail on a broken disk. Reads still work. */
const CHANGES_FILES: ReadonlySet<DiskRequest['op']> = new Set([
  ...NEEDS_SPACE,
  'sync',
  'sync-directory',
  'rename',
  'remove',
  'truncate',
  'make-directory',
]);

export class BreakableDisk implements NodeDisk {
  readonly #inner: NodeDisk;
  readonly #deliver: (completions: DiskCompletion[]) => void;
  readonly #faults: ActiveFaults;
  /** The requests that wait until the disk no longer hangs. */
  readonly #held: DiskRequest[] = [];

  constructor(
    inner: NodeDisk,
    deliver: (completions: DiskCompletion[]) => void,
    faults: ActiveFaults,
  ) {
    this.#inner = inner;
    this.#deliver = deliver;
    this.#faults = faults;
    faults.onDiskRestored(() => {
      for (const request of this.#held.splice(0)) this.submit(request);
    });
  }

  submit(request: DiskRequest): void {
    const { disk } = this.#faults;
    if (disk === 'stalls') this.#held.push(request);
    else if (disk === 'full' && NEEDS_SPACE.has(request.op)) this.#refuse(request, 'full');
    else if (disk === 'fails' && CHANGES_FILES.has(request.op)) this.#refuse(request, 'failed');
    else this.#inner.submit(request);
  }

  readNow(path: string, offset: number, length: number): Uint8Array {
    return this.#inner.readNow(path, offset, length);
  }

  get syncs(): NodeDisk['syncs'] {
    return this.#inner.syncs;
  }

  runStart<Result>(steps: Steps<Result>): Promise<Result> {
    return this.#inner.runStart(steps);
  }

  check(isLast: boolean): Promise<void> {
    return this.#inner.check(isLast);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  #refuse({ id }: DiskRequest, code: DiskErrorCode): void {
    const message = `injected fault: the disk is ${code === 'full' ? 'full' : 'broken'}`;
    setImmediate(() => this.#deliver([{ id, result: { ok: false, code, message } }]));
  }
}

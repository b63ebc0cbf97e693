/** A disk that can be made to hang, to be full, or to fail. */
import type {
  DiskCompletion,
  DiskErrorCode,
  DiskRequest,
  Steps,
} from '../../../core/storage/index.js';
import type { NodeDisk } from '../process/environment.js';
import type { ActiveFaults } from './active-faults.js';

/** The operations that fail on a full disk. */
const TAKES_ROOM: ReadonlySet<DiskRequest['op']> = new Set(['append', 'append-sync', 'write-file']);
/** The operations that fail on a broken disk. Reads still work. */
const CHANGES: ReadonlySet<DiskRequest['op']> = new Set([
  ...(['append', 'append-sync', 'write-file', 'sync', 'sync-directory'] as const),
  ...(['rename', 'remove', 'truncate', 'make-directory'] as const),
]);

export class BreakableDisk implements NodeDisk {
  readonly #inner: NodeDisk;
  readonly #deliver: (completions: DiskCompletion[]) => void;
  readonly #faults: ActiveFaults;
  #held: DiskRequest[] = [];

  constructor(
    inner: NodeDisk,
    deliver: (completions: DiskCompletion[]) => void,
    faults: ActiveFaults,
  ) {
    this.#inner = inner;
    this.#deliver = deliver;
    this.#faults = faults;
    faults.onDiskMended(() => {
      const held = this.#held;
      this.#held = [];
      for (const request of held) this.submit(request);
    });
  }

  submit(request: DiskRequest): void {
    const { disk } = this.#faults;
    if (disk === 'stalls') this.#held.push(request);
    else if (disk === 'full' && TAKES_ROOM.has(request.op)) this.#refuse(request, 'full');
    else if (disk === 'fails' && CHANGES.has(request.op)) this.#refuse(request, 'failed');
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
    const message = `inflicted: the disk is ${code === 'full' ? 'full' : 'broken'}`;
    setImmediate(() => this.#deliver([{ id, result: { ok: false, code, message } }]));
  }
}

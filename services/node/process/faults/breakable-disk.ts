/**
 * Wraps the real disk of a node, and makes the disk hang, be full, or fail while `ActiveFaults` has such a fault. So
 * the dashboard and the lessons can show these failures with real processes.
 */
import type { DiskCompletion, DiskErrorCode, DiskRequest, Steps } from '#core/storage/index.js';
import type { NodeDisk } from '../environment.js';
import type { ActiveFaults } from './active-faults.js';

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
  readonly #stalledRequests: DiskRequest[] = [];

  constructor(
    inner: NodeDisk,
    deliver: (completions: DiskCompletion[]) => void,
    faults: ActiveFaults,
  ) {
    this.#inner = inner;
    this.#deliver = deliver;
    this.#faults = faults;
    faults.onDiskRestored(() => {
      for (const request of this.#stalledRequests.splice(0)) this.submit(request);
    });
  }

  submit(request: DiskRequest): void {
    const { disk: fault } = this.#faults;
    if (fault === 'stalls') this.#stalledRequests.push(request);
    else if (fault === 'full' && NEEDS_SPACE.has(request.op)) this.#failRequest(request, 'full');
    else if (fault === 'fails' && CHANGES_FILES.has(request.op))
      this.#failRequest(request, 'failed');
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

  #failRequest({ id }: DiskRequest, code: DiskErrorCode): void {
    const message = `injected fault: the disk is ${code === 'full' ? 'full' : 'broken'}`;
    // Like a real disk, this disk never completes a request during `submit`.
    setImmediate(() => this.#deliver([{ id, result: { ok: false, code, message } }]));
  }
}

/** The faults that are injected into this process now. Each one ends by itself. */
import type { InflictRequest } from '../../../proto/generated/relevo/v1/observe.js';
import type { ReplicaEvent } from '../core/ports.js';
import type { FaultInjector } from '../process/environment.js';
import { phrase, type Phrase } from '../../../core/events/phrase.js';

const LASTS_MS = 60_000;
const LASTS_MS_MAX = 3_600_000;
const DISK_FAULTS = ['stalls', 'full', 'fails'] as const;

/** Used instead of a node id for all proxies and clients. */
export const CALLERS = 0;

export type DiskFault = (typeof DISK_FAULTS)[number];

export class ActiveFaults implements FaultInjector {
  readonly #cuts = new Map<number, NodeJS.Timeout>();
  #disk: { readonly how: DiskFault; readonly ends: NodeJS.Timeout } | null = null;
  #handle: (event: ReplicaEvent) => void = () => undefined;
  #changed: () => void = () => undefined;
  #diskMended: () => void = () => undefined;
  #callersReached: () => void = () => undefined;

  attach(handle: (event: ReplicaEvent) => void, changed: () => void): void {
    this.#handle = handle;
    this.#changed = changed;
  }

  onDiskMended(listener: () => void): void {
    this.#diskMended = listener;
  }

  /** Adds a listener for the moment when the link to proxies and clients works again. */
  onCallersReached(listener: () => void): void {
    this.#callersReached = listener;
  }

  isCut(to: number): boolean {
    return this.#cuts.has(to);
  }

  get disk(): DiskFault | null {
    return this.#disk?.how ?? null;
  }

  active(): readonly Phrase[] {
    return [
      ...this.cuts().map((to) =>
        to === CALLERS ? phrase('cut-from-clients') : phrase('cut-from-node', { node: to }),
      ),
      ...this.ailments(),
    ];
  }

  ailments(): readonly Phrase[] {
    return this.#disk === null ? [] : [phrase(`disk-${this.#disk.how}`)];
  }

  cuts(): readonly number[] {
    return [...this.#cuts.keys()].sort((a, b) => a - b);
  }

  inflict(fault: InflictRequest['fault'], lastsMs: number): string | null {
    if (lastsMs > LASTS_MS_MAX) return `a fault lasts ${LASTS_MS_MAX} ms at most`;
    const lasts = lastsMs === 0 ? LASTS_MS : lastsMs;
    switch (fault?.$case) {
      case undefined:
        return 'say what is to be inflicted: expire_timer, cut_link, break_disk or heal';
      case 'expireTimer':
        this.#handle({ type: 'campaign' });
        return null;
      case 'cutLink':
        if (fault.value.cut) this.#cut(fault.value.to, lasts);
        else this.#mend(fault.value.to);
        break;
      case 'breakDisk': {
        const how = DISK_FAULTS.find((each) => each === fault.value.how);
        if (how !== undefined) this.#breakDisk(how, lasts);
        else if (fault.value.how === 'works') this.#mendDisk();
        else return `a disk ${DISK_FAULTS.join(', ')} or works; not "${fault.value.how}"`;
        break;
      }
      case 'heal':
        for (const to of [...this.#cuts.keys()]) this.#mend(to);
        this.#mendDisk();
    }
    this.#changed();
    return null;
  }

  #cut(to: number, lastsMs: number): void {
    this.#mend(to);
    this.#cuts.set(
      to,
      setTimeout(() => {
        this.#mend(to);
        this.#changed();
      }, lastsMs).unref(),
    );
  }

  #mend(to: number): void {
    clearTimeout(this.#cuts.get(to));
    if (this.#cuts.delete(to) && to === CALLERS) this.#callersReached();
  }

  #breakDisk(how: DiskFault, lastsMs: number): void {
    this.#mendDisk();
    const ends = setTimeout(() => {
      this.#mendDisk();
      this.#changed();
    }, lastsMs).unref();
    this.#disk = { how, ends };
  }

  #mendDisk(): void {
    if (this.#disk === null) return;
    clearTimeout(this.#disk.ends);
    this.#disk = null;
    this.#diskMended();
  }
}

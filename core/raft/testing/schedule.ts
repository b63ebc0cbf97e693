import { Heap } from '../../collections/heap.js';

/** Functions to run later, ordered by time. With equal times, the one that was added first runs first. */
export class Schedule {
  now = 0;
  private readonly heap = new Heap<() => void>();

  after(ms: number, run: () => void): void {
    this.heap.add(this.now + ms, run);
  }

  /** Runs the next function. Returns false if there is none until `until`. */
  runNext(until: number): boolean {
    const { first } = this.heap;
    if (first === undefined || first.key > until) {
      this.now = Math.max(this.now, until);
      return false;
    }
    this.heap.remove(first);
    this.now = Math.max(this.now, first.key);
    first.item();
    return true;
  }
}

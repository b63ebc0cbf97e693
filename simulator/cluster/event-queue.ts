import { Heap } from '#core/collections/heap.js';

/** Events by time. Events with equal times keep their order. */
export class EventQueue<T> {
  private readonly heap = new Heap<T>();

  get size(): number {
    return this.heap.size;
  }

  /** The time of the next event; Infinity if there is none. */
  get nextTime(): number {
    return this.heap.first?.key ?? Infinity;
  }

  add(time: number, event: T): void {
    this.heap.add(time, event);
  }

  take(): { readonly time: number; readonly event: T } | undefined {
    const { first } = this.heap;
    if (first === undefined) return undefined;
    this.heap.remove(first);
    return { time: first.key, event: first.item };
  }
}

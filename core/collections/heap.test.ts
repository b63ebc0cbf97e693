import fc from 'fast-check';
import { Heap, type HeapEntry } from './heap.js';

test('gives what a sorted list gives, whatever is added and taken out', () => {
  const step = fc.oneof(
    fc.record({ add: fc.integer({ min: 0, max: 20 }) }),
    fc.record({ remove: fc.nat() }),
    fc.constant({ take: true }),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const heap = new Heap<number>();
      const list: HeapEntry<number>[] = [];
      steps.forEach((each, number) => {
        if ('add' in each) {
          const entry = heap.add(each.add, number);
          const after = list.findIndex(({ key }) => key > each.add);
          list.splice(after < 0 ? list.length : after, 0, entry);
        } else if ('remove' in each && list.length > 0) {
          const [gone] = list.splice(each.remove % list.length, 1);
          if (gone !== undefined) heap.remove(gone);
          if (gone !== undefined) heap.remove(gone);
        } else if ('take' in each && heap.first !== undefined) {
          heap.remove(heap.first);
          list.shift();
        }
        heap.checkInvariants();
        expect(heap.first).toBe(list[0]);
        expect(heap.size).toBe(list.length);
      });
      const isOdd = (item: number): boolean => item % 2 === 1;
      const items = list.map(({ item }) => item);
      expect(heap.removeUnless(isOdd)).toEqual(items.filter((item) => !isOdd(item)));
      expect(heap.removeUnless(() => false)).toEqual(items.filter(isOdd));
    }),
  );
});

/** Holds what the user has typed or chosen in a view. A component would forget it whenever it is not drawn. */
import { computed, signal } from '@preact/signals';
import { LiveSource } from '../sources/live-source.js';
import { source } from './store.js';

/** Identifies the kind of source and the user. It is blank until a source is open. */
export const viewer = computed(() => {
  const open = source.value;
  const user = open instanceof LiveSource ? open.api.login.value?.name : undefined;
  return `${open?.kind ?? ''} ${user ?? ''}`;
});

/** Works like a signal, but has one value for each viewer. So a real key never appears for another one. */
export function keptForViewer<Value>(initial: Value): { value: Value } {
  const values = signal<ReadonlyMap<string, Value>>(new Map());
  return {
    get value() {
      return values.value.get(viewer.value) ?? initial;
    },
    set value(next) {
      values.value = new Map(values.peek()).set(viewer.peek(), next);
    },
  };
}

import { h, render } from 'preact';
import { act } from 'preact/test-utils';
import type { KeyStore, RangeResult } from '../../data/key-store.js';
import { useKeySearch } from './key-search.js';

interface OpenRequest {
  readonly from: string;
  readonly resolve: (result: RangeResult) => void;
  readonly reject: (error: Error) => void;
}

/** Mounts the hook on a store whose requests stay open. The component draws nothing, so it needs no DOM. */
async function mount() {
  const requests: OpenRequest[] = [];
  const store: KeyStore = {
    range: ({ from }) => new Promise((resolve, reject) => requests.push({ from, resolve, reject })),
    followDeletions: () => Promise.resolve(),
  };

  let state: ReturnType<typeof useKeySearch> | undefined;
  const Probe = ({ writes }: { writes: number }): null => {
    state = useKeySearch(store, 'a', writes);
    return null;
  };
  const root = {} as Element;
  const draw = (writes: number) => act(() => render(h(Probe, { writes }), root));

  await draw(0);
  return { requests, draw, current: () => state };
}

/** Runs `step`, and then all promise callbacks that follow from it. */
const settle = (step: () => void) =>
  act(() => {
    step();
    return new Promise<void>((resolve) => setTimeout(resolve));
  });

const pairOf = (key: string) => ({
  key,
  value: '',
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease: '0',
});

test('a search begins once', async () => {
  const { requests } = await mount();
  expect(requests).toHaveLength(1);
});

test('a search that was replaced after a write does not show its error', async () => {
  const { requests, draw, current } = await mount();
  await draw(1);

  await settle(() => requests.at(-1)?.resolve({ revision: 1, count: 1, pairs: [pairOf('a')] }));
  await settle(() => requests.at(-2)?.reject(new Error('too late')));

  expect(current()).toMatchObject({ status: { name: 'stopped' }, search: { searched: 1 } });
});

test('after an error, the search continues behind the last key', async () => {
  const { requests, current } = await mount();
  await settle(() => requests.at(-1)?.resolve({ revision: 1, count: 2, pairs: [pairOf('a')] }));
  await settle(() => requests.at(-1)?.reject(new Error('no leader')));
  expect(current()?.status.name).toBe('failed');

  await settle(() => current()?.searchFurther());

  expect(current()?.status.name).toBe('running');
  expect(requests.map(({ from }) => from)).toEqual(['', 'a\0', 'a\0']);
});

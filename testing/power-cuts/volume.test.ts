/** Tests the disk model of the enumeration: what it may lose, and what it must keep. */
import type { DiskOperation } from '#core/storage/index.js';
import { CrashStates } from './crash-states.js';
import { Volume } from './volume.js';

const BOUNDS = { contentsMax: 1024, combinationsMax: 4096 };
const encoder = new TextEncoder();
const decoder = new TextDecoder();

function volumeAfter(...operations: DiskOperation[]): Volume {
  const volume = new Volume();
  for (const operation of operations) {
    volume.begin(operation);
    volume.finish(operation);
  }
  return volume;
}

/** Each state as `path=contents`. Zero bytes are shown as dots. */
function statesOf(volume: Volume): string[] {
  const states = [...new CrashStates(BOUNDS).of(volume)].map((state) =>
    [...state.files()]
      .map(([path, bytes]) => `${path}=${decoder.decode(bytes).replaceAll('\0', '.')}`)
      .sort()
      .join(' '),
  );
  return [...new Set(states)].sort();
}

const append = (path: string, size: number, text: string): DiskOperation => ({
  op: 'append',
  path,
  size,
  data: encoder.encode(text),
});
const sync = (path: string): DiskOperation => ({ op: 'sync', path });
const names: DiskOperation = { op: 'sync-directory', path: '.' };

test('a write that was not synced may survive, vanish, be torn, or become zeros', () => {
  const volume = volumeAfter(append('a', 0, 'xy'), sync('a'), names, append('a', 2, 'zw'));

  expect(statesOf(volume)).toEqual(['a=xy', 'a=xy..', 'a=xyz', 'a=xyzw']);
});

test('each of two sectors may survive without the other', () => {
  const volume = volumeAfter(append('a', 0, 'x'), sync('a'), names);
  volume.begin(append('a', 1, 'y'.repeat(600)));

  const found = statesOf(volume);

  expect(found).toContain(`a=x${'y'.repeat(511)}${'.'.repeat(89)}`);
  expect(found).toContain(`a=x${'.'.repeat(511)}${'y'.repeat(89)}`);
  expect(found).toContain(`a=x${'y'.repeat(600)}`);
  expect(found).toContain('a=x');
});

test('truncated bytes may be cleared before the file becomes shorter', () => {
  const volume = volumeAfter(append('a', 0, 'xyz'), sync('a'), names);
  volume.begin({ op: 'truncate', path: 'a', size: 1 });

  expect(statesOf(volume)).toEqual(['a=x', 'a=x..', 'a=xyz']);
});

test('a name may be lost unless its directory was synced, even if the file was', () => {
  const volume = volumeAfter(append('a', 0, 'x'), sync('a'));

  expect(statesOf(volume)).toEqual(['', 'a=x']);
});

test('a rename leaves the old file or the new one, and any subset of the changes of names may survive', () => {
  const volume = volumeAfter(
    append('a', 0, 'old'),
    sync('a'),
    append('b', 0, 'b'),
    sync('b'),
    names,
    append('c', 0, 'new'),
    sync('c'),
  );
  volume.begin({ op: 'rename', from: 'c', to: 'a' });
  volume.begin({ op: 'remove', path: 'b' });

  expect(statesOf(volume)).toEqual([
    'a=new',
    'a=new b=b',
    'a=old',
    'a=old b=b',
    'a=old b=b c=new',
    'a=old c=new',
  ]);
});

test('if contents and names are synced, there is only one state', () => {
  const volume = volumeAfter(append('a', 0, 'x'), sync('a'), names);

  expect(statesOf(volume)).toEqual(['a=x']);
});

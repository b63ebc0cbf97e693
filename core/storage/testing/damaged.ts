/** Data directories for tests, and the result of recovery after one of their files was changed. */
import { logIndex, nodeId, term } from '../../raft/index.js';
import { commands, StorageHarness } from '#simulator/cluster/index.js';
import { segmentPath } from '../paths.js';
import type { Recovered } from '../types.js';

export const LOG = segmentPath(1);
export const MEMBERSHIP = { voters: [nodeId(1), nodeId(2), nodeId(3)], learners: [] };

/** A directory with some entries from three writes. A note confirms all of them. */
export function written(): StorageHarness {
  // Small enough that a new segment starts at a marker.
  const bench = new StorageHarness(7, { segmentBytes: 8192 });
  bench.start();
  bench.storage.saveVote({ term: term(1), votedFor: nodeId(2) });
  for (const first of [1, 4, 7]) {
    bench.storage.append(commands(first, 3));
    bench.settle();
    bench.storage.noteCommit(logIndex(first));
  }
  bench.settle();
  bench.kill();
  return bench;
}

export function withSnapshot(): StorageHarness {
  const bench = written();
  bench.start();
  const marker = { index: logIndex(10), term: term(1), membership: MEMBERSHIP };
  bench.storage.append([{ ...marker, body: { kind: 'snapshot' } }, ...commands(11, 2)]);
  bench.settle();
  bench.storage.noteCommit(logIndex(12));
  const lines = ['{"revision":9}', '{"key":"k1","value":"é"}', '{"key":"k2","value":"2"}'];
  bench.storage.beginSnapshot(marker, {
    next: (max) => (lines.length === 0 ? null : lines.splice(0, max)),
    close: () => undefined,
  });
  bench.settle();
  bench.kill();
  return bench;
}

const bytes = new TextDecoder('latin1');

/** The result of recovery after one file was replaced, on a copy of the disk. */
export function withFile(
  bench: StorageHarness,
  path: string,
  contents: Uint8Array | null,
): Outcome {
  const before = bench.disk.snapshot();
  bench.disk.setFile(path, contents);
  const damaged = textOf(bench);
  const found = bench.recover();
  const untouched = textOf(bench) === damaged;
  bench.disk.restore(before);
  return { found, untouched };
}

/** All files as one text, with a character for each byte. */
function textOf({ disk }: StorageHarness): string {
  return disk
    .files()
    .flatMap(([path, data]) => [path, bytes.decode(data)])
    .join('\n');
}

export interface Outcome {
  readonly found: ReturnType<StorageHarness['recover']>;
  readonly untouched: boolean;
}

export const isRefusal = (found: Outcome['found']): found is Exclude<Outcome['found'], Recovered> =>
  'code' in found;

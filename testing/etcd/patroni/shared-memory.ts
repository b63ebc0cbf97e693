/**
 * Memory that PostgreSQL shares between its processes. It stays when they are killed, but not when a host loses power.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';

/** A segment of System V in `/proc/PID/maps`: the number before its name is its id. */
const SYSTEM_V = / (\d+) +\/SYSV[0-9a-f]+/g;
const POSIX = /\/dev\/shm\/PostgreSQL\.\d+/g;

/** Returns a function that removes what the processes share now. Call it when they have ended. */
export function sharedMemoryOf(processes: readonly number[]): () => void {
  const maps = processes.map(mapsOf).join('\n');
  const files = new Set(maps.match(POSIX));
  const ids = new Set([...maps.matchAll(SYSTEM_V)].map(([, id = '']) => id));
  return () => {
    for (const file of files) rmSync(file, { force: true });
    for (const id of ids) spawnSync('ipcrm', ['--shmem-id', id]);
  };
}

function mapsOf(id: number): string {
  try {
    return readFileSync(`/proc/${id}/maps`, 'utf8');
  } catch {
    // It has ended meanwhile.
    return '';
  }
}

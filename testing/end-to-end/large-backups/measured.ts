/** Runs the command `relevo`, and measures the memory that it needs. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const RELEVO = fileURLToPath(new URL('../../../../services/client/bin/relevo.js', import.meta.url));
/** Makes a program print its own peak when it exits. `process.resourceUsage()` would include the peak of its parent. */
const TELL_PEAK =
  "data:text/javascript,import{readFileSync,writeSync}from'node:fs';" +
  "process.on('exit',()=>writeSync(2,readFileSync('/proc/self/status')))";

export interface Step {
  readonly what: string;
  readonly peakMib: number;
  readonly seconds: number;
  /** A command of an operator, and not a node or a proxy. */
  readonly isCommand: boolean;
}

export type Report = (step: Step) => void;

/** The checksums of the keys before and after. */
export interface Trip {
  readonly before: string;
  readonly after: string;
}

/** Rejects if the command fails. */
export async function relevo(what: string, ...words: readonly string[]): Promise<Step> {
  const began = performance.now();
  const line = ['--import', TELL_PEAK, RELEVO, ...words, '-o', 'json'];
  // The largest file never goes to a node, so it need not fit this host.
  const env = { ...process.env, MAX_DATA_BYTES: '16GiB' };
  const { stderr } = await promisify(execFile)(process.execPath, line, { env });
  return {
    what,
    isCommand: true,
    peakMib: peakIn(stderr),
    seconds: (performance.now() - began) / 1_000,
  };
}

/** The highest memory that a running process has used so far. */
export function peakOfProcess(processId: number): number {
  return peakIn(readFileSync(`/proc/${processId}/status`, 'utf8'));
}

function peakIn(status: string): number {
  const [, kib] = /^VmHWM:\s+(\d+) kB$/m.exec(status) ?? [];
  if (kib === undefined) throw new Error('the process did not report its memory');
  return Number(kib) / 1_024;
}

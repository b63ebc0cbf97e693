/**
 * Loads the planted bugs for the Lessons view. A planted bug is a deliberately wrong rule of the protocol. Its trace
 * (testing/mutants/kept) is the record of a run in which a checker has found the bug.
 */
import { signal } from '@preact/signals';
import { loadAsset } from './assets.js';

/** The path of the list; the build sets it. */
declare const BUGS_FILE: string;

export interface PlantedBug {
  readonly name: string;
  /** What the bug does wrong. */
  readonly what: string;
  readonly rule: string;
  readonly source: string;
  readonly foundBy: string;
  /** The path of the trace file. */
  readonly trace: string;
}

/** `head` has the lines before the first step. Each step has one or more lines. */
export interface Trace {
  readonly head: readonly string[];
  readonly steps: readonly (readonly string[])[];
}

export const bugs = signal<readonly PlantedBug[]>([]);
export const currentTrace = signal<(Trace & { readonly bug: PlantedBug }) | null>(null);
/** The selected step, from 0. */
export const traceStep = signal(0);

/** Each trace begins with the description of the bug and an empty line. */
const PREAMBLE_LINES = 6;
/** The first line of a step: ` 3. node 1: ...`, `  1229.273 cy ...`, `--- vote.json, 97 bytes`, `broken: ...` */
const STEP = /^ *\d+\. |^ *\d+\.\d{3} |^--- |^broken: /;

export async function loadBugs(): Promise<void> {
  if (bugs.value.length > 0) return;
  const text = await loadAsset(BUGS_FILE);
  if (text !== null) bugs.value = JSON.parse(text) as PlantedBug[];
}

export async function openTrace(bug: PlantedBug): Promise<void> {
  const text = await loadAsset(bug.trace);
  if (text === null) return;
  currentTrace.value = { bug, ...parseTrace(text) };
  traceStep.value = 0;
}

function parseTrace(text: string): Trace {
  const lines = text.trimEnd().split('\n').slice(PREAMBLE_LINES);
  const head: string[] = [];
  const steps: string[][] = [];
  for (const line of lines) {
    if (STEP.test(line)) steps.push([line]);
    else (steps.at(-1) ?? head).push(line);
  }
  return { head, steps };
}

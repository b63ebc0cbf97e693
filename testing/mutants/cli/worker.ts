/** A worker: makes the given attempt, and returns its result. */
import { parentPort } from 'node:worker_threads';
import type { Finding } from '../../../simulator/mutants/bug.js';
import { mutantNamed } from '../../../simulator/mutants/bugs/index.js';
import { attempt, replay } from '../checkers/index.js';
import { readKept } from '../kept.js';

/** `kept`: replays the kept counter-example, with the bug's rules and with the production rules. */
export interface Task {
  readonly hunt: number;
  readonly bug: string;
  readonly number: number | 'kept';
}

export interface Outcome {
  readonly task: Task;
  readonly finding: Finding | null;
  /** For `kept`: what is wrong with the counter-example. */
  readonly fault: string | null;
  /** How long it took to find it. */
  readonly ms: number;
}

function perform(task: Task): Outcome {
  const bug = mutantNamed(task.bug);
  const began = performance.now();
  if (task.number !== 'kept') {
    const finding = attempt(bug, task.number);
    return { task, finding, fault: null, ms: performance.now() - began };
  }
  const kept = readKept(bug);
  if (kept === null) return { task, finding: null, fault: 'it has no kept counter-example', ms: 0 };
  const found = replay(bug, kept, 'wrong');
  const ms = performance.now() - began;
  const finding = found && { property: found.property, reason: found.reason };
  if (finding === null)
    return { task, finding, fault: 'its kept counter-example no longer finds it', ms };
  const sound = replay(bug, kept, 'sound');
  if (sound !== null) {
    const fault = `its kept counter-example fails with the production rules: ${sound.reason}`;
    return { task, finding, fault, ms };
  }
  return { task, finding, fault: null, ms };
}

parentPort?.on('message', (task: Task) => {
  parentPort?.postMessage(perform(task));
});

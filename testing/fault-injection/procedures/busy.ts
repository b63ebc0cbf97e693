/** Other processes want all the processor time, for the seconds of the case. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { procedure, type Fault } from '../faults/fault.js';
import { BALLAST } from '../systems/system.js';
import { fill } from './filling.js';

/** Ends after `$0` seconds, or with its parent. */
const LOOP = 'while ((SECONDS < $0)) && kill -0 $PPID; do :; done';

export const busyProcessors: Fault = {
  ...procedure(async ({ row, problems }) => {
    // Linux may share the processors between sessions first (sched(7), "The autogroup feature"). Each node has its own
    // session, so each of these needs one too. In one session, they would together get only the share of one node.
    const children = Array.from({ length: row.busy }, () =>
      spawn('bash', ['-c', LOOP, String(row.seconds)], { stdio: 'ignore', detached: true }),
    );
    await Promise.all(children.map((child) => once(child, 'exit')));
    if (children.some(({ exitCode }) => exitCode !== 0)) problems.push('a busy process failed');
    return `${row.busy} processes, ${row.keys} keys before, load average ${loadavg()[0]?.toFixed(0)}`;
  }),

  prepare: (system, { keys }) => fill(system, BALLAST, keys),
};

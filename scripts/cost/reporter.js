// Loaded into each process before the program. V8 counts the calls of every function. At each SIGUSR2, the counts since
// the last signal are written to PID.json in the folder REPORTS.
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import process from 'node:process';

const session = new Session();
session.connect();
session.post('Profiler.enable');
// `detailed: false` disables V8's optimisations. Otherwise inlined calls would not be counted.
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });

process.on('SIGUSR2', () => {
  session.post('Profiler.takePreciseCoverage', (error, report) => {
    if (error !== null) throw error;
    const path = `${process.env.REPORTS}/${process.pid}.json`;
    writeFileSync(`${path}.part`, JSON.stringify(report));
    renameSync(`${path}.part`, path);
  });
});

/** Writes the result of each entry into the logs of the next release. It never touches the fixtures of a release. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listLogs, LOGS, replaySteps } from '../recorded-log.js';

for (const name of listLogs(LOGS)) {
  const file = join(LOGS, name);
  const before = readFileSync(file, 'utf8');
  const after = `${[...replaySteps(before)].join('\n')}\n`;
  if (after === before) continue;
  writeFileSync(file, after);
  console.log(`Wrote ${file}. Check each new result. No older result may change.`);
}

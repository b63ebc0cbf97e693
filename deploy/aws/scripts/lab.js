// `npm run proof -- lab` at the root: see lab/main.ts, whose sources are TypeScript and run as they are.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { PACKAGE } from './install.js';

const words = ['--import', 'tsx', join(PACKAGE, 'lab/main.ts'), ...process.argv.slice(2)];
const lab = spawn(process.execPath, words, { cwd: PACKAGE, stdio: 'inherit' });
// The terminal also sends signals to the lab, which then cleans up. This process waits for that.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => lab.kill(signal));
lab.on('close', (status) => process.exit(status ?? 1));

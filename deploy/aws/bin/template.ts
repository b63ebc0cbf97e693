/** Writes template/: the stacks of the profile `minimal` as plain CloudFormation, and their picture. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { generateFiles } from '../lib/generated.js';

const directory = fileURLToPath(new URL('../template/', import.meta.url));
mkdirSync(directory, { recursive: true });
for (const [name, text] of generateFiles()) writeFileSync(directory + name, text);

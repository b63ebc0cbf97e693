/** `npm run leader`: starts a node that asks for the leadership on its first start. */
import process from 'node:process';
import { runNode } from '../node/index.js';

await runNode(true, process.argv.slice(2));

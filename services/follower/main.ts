/**
 * `npm run follower` starts a node of the cluster. It follows the current leader, and may be elected itself at any
 * time.
 */
import process from 'node:process';
import { runNode } from '#services/node/process/launch.js';

await runNode({ asksToLead: false }, process.argv.slice(2));

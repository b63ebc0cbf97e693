/**
 * `npm run leader` starts the same node as `npm run follower`, but the node asks for the leadership on its first
 * start. Later elections may give the role to any other node.
 */
import process from 'node:process';
import { runNode } from '#services/node/process/launch.js';

await runNode({ asksToLead: true }, process.argv.slice(2));

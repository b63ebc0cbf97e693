/** Starts a node like `services/follower/main.ts`, but with fault injection. `npm start` and the lessons use it. */
import { runBreakableNode } from '../breakable-node.js';

await runBreakableNode({ asksToLead: false });

/** What the programs of a node import. The node's code is compiled at the start, which shortens a failover. */
import { importCompiled } from '#runtime/lifecycle/index.js';

export const { runNode } = await importCompiled(() => import('./run.js'));

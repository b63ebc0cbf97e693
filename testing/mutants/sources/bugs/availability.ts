/** Bugs that stopped the service although a majority was healthy. */
import type { SourceBug } from '../bug.js';

export const AVAILABILITY: readonly SourceBug[] = [
  {
    name: 'slow-detours',
    what: 'The proxy waits as long for each follower that does not receive its writes as for the leader.',
    file: 'services/proxy/core/types.ts',
    edits: [{ text: 'forwarderStallMs: 400', replacement: 'forwarderStallMs: 1_500' }],
    test: {
      file: 'simulator/cluster/experiments/availability.long.test.ts',
      name: 'five nodes, of which only the last receives from the proxy',
    },
  },
];

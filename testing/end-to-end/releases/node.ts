/** Replaces services/follower/main.ts for a node that must act as another release. RELEASE_UNDER_TEST names the release. */
import process from 'node:process';
import { runNode } from '../../../services/node/index.js';
import type { Program } from '../../../core/session/versions.js';
import { FileDisk } from '../../../services/node/process/files/disk.js';

const program = JSON.parse(process.env['RELEASE_UNDER_TEST'] ?? '') as Program;

await runNode({ asksToLead: false }, process.argv.slice(2), {
  disk: (root, deliver, lease) => new FileDisk(root, deliver, lease),
  ports: (ports) => ports,
  program,
});

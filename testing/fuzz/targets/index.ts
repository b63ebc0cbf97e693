/** All targets. A worker identifies them by their index. */
import type { Target } from '../target.js';
import { clientResults, requestIds } from './client-results.js';
import { clientSession } from './client-session.js';
import { snapshotFile, restore } from './snapshot.js';
import { backups } from './backups.js';
import { etcdSnapshots } from './etcd-snapshots.js';
import { apply, command } from './command.js';
import { commandWords, promptLine } from './command-line.js';
import { inspection, recovery } from './directories.js';
import { http2Client, http2Server } from './http2.js';
import { peerGreetings, peerMessages } from './peer-message.js';
import { raft } from './raft.js';
import { replica } from './replica.js';
import { router } from './router.js';
import { payload } from './payload.js';
import { PLANTED_TARGETS } from './planted.js';
import { settings } from './settings.js';
import { sessionReplies } from './session-codec.js';
import { logLines, sealedLines } from './storage-lines.js';

/** These have planted bugs, so they run only if they are named. */
export const PLANTED: ReadonlySet<string> = new Set(PLANTED_TARGETS.map(({ name }) => name));

export const TARGETS: readonly Target[] = [
  sessionReplies,
  payload,
  command,
  apply,
  logLines,
  sealedLines,
  snapshotFile,
  restore,
  recovery,
  inspection,
  peerMessages,
  peerGreetings,
  raft,
  replica,
  router,
  clientSession,
  clientResults,
  requestIds,
  settings,
  commandWords,
  promptLine,
  backups,
  etcdSnapshots,
  http2Server,
  http2Client,
  ...PLANTED_TARGETS,
];

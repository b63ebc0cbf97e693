import type { Target } from '../target.js';
import { backups } from './backups.js';
import { clientResults } from './client-results.js';
import { clientSession } from './client-session.js';
import { apply, command } from './command.js';
import { inspection, recovery } from './directories.js';
import { etcdSnapshots } from './etcd-snapshots.js';
import { http2Client, http2Server } from './http2.js';
import { logLines, sealedLines } from './storage-lines.js';
import { payload } from './payload.js';
import { peerGreetings, peerMessages } from './peer-message.js';
import { raft } from './raft.js';
import { replica } from './replica.js';
import { restore } from './restore.js';
import { router } from './router.js';
import { envelopeReplies } from './envelope-codec.js';

export const TARGETS: readonly Target<unknown>[] = [
  http2Server,
  http2Client,
  envelopeReplies,
  payload,
  peerMessages,
  peerGreetings,
  raft,
  replica,
  router,
  clientSession,
  clientResults,
  command,
  apply,
  logLines,
  sealedLines,
  restore,
  recovery,
  inspection,
  backups,
  etcdSnapshots,
];

/** What must happen in some seeds. If one of these never does, a check has nothing to judge. */
export const EVENTS = [
  'cluster starts late',
  'outage',
  'answer lost',
  'program paused',
  'lease revoked',
  'key deleted',
  'login renewed',
  'wait fails without a first connection',
  'timeout without a connection',
  'unknown write was applied',
  'unknown write was not applied',
  'write repeated under its id',
  'update has a conflict',
  'write refused after the loss of its lock',
  'lock won after a reconnection',
  'lease of an owner expires',
  'owner learns of its loss',
  'jobs overlap with an excuse',
  'leader observed',
  'watch continues after a reconnection',
  'mirror is fresh again',
  'close waits for a job',
  'close gives up a job',
  'close before the first connection',
] as const;

export type LibraryEvent = (typeof EVENTS)[number];

/** A simulated cluster for the dashboard, for scenarios and for lessons. It also runs in browsers. */
export { named } from '../cluster/state-machines.js';
export { Playground, type DataFile, type Resolve } from './playground.js';
export { describeFailure } from './calls.js';
export { describeCuts } from './cut-descriptions.js';
export { ELECTION_HEARTBEATS, SCRIPT_LIMITS } from './checks.js';
export { decodeScript, encodeScript, scriptUntil } from './script.js';
export { ScriptPlayer } from './script-player.js';
export type {
  Act,
  ActResult,
  CallStatus,
  DiskState,
  ForkedNode,
  KeyStatus,
  Moment,
  NodeActType,
  Script,
  ScriptedAct,
  Start,
  Via,
} from './types.js';

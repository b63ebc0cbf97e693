/**
 * The entry point of the playground: a simulated cluster that a person controls. The dashboard and the scenarios use
 * it. It needs nothing of Node, so it also runs in browsers.
 *
 * Nothing fails or is repaired by itself. The same start and the same actions give the same history, so going back in
 * time replays them.
 */
export { named } from '../cluster/state-machines.js';
export { describeFailure } from './calls.js';
export { describeCuts } from './cut-descriptions.js';
export { Playground, type ResolveRules } from './playground.js';
export { ScriptPlayer } from './script-player.js';
export { decodeScript, encodeScript, scriptUntil } from './script.js';
export type {
  Action,
  ActionResult,
  CallStatus,
  ForkedNode,
  MessageInFlight,
  MessageKind,
  Moment,
  Script,
  Start,
} from './types.js';
export { MESSAGE_KINDS } from './types.js';
export { ELECTION_HEARTBEATS, SCRIPT_LIMITS } from './validation.js';

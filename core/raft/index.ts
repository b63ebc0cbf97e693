/**
 * The entry point of the Raft module. Nodes and the simulator use the class `Raft` and its types. README.md is a guide
 * to its files.
 */
export * from './types.js';
export { InvariantBroken, LeaderLacksEntries } from './invariants.js';
export type { RaftConfig, RaftStart } from './config.js';
export { commandBody, commandBytes } from './log.js';
export { allMembers, isMember } from './membership.js';
export { isQuorum, quorumSize } from './quorum.js';
export { Raft, type PeerProgress, type RaftView } from './raft.js';
export { RULES, type LastContact, type Rules } from './rules.js';
export type { RaftState } from './state.js';

/** The only entry point of the core. README.md is its contract. */
export * from './types.js';
export { InvariantBroken } from './invariants.js';
export type { RaftConfig, RaftStart } from './config.js';
export { allMembers, isMember } from './membership.js';
export { isQuorum, quorumSize } from './quorum.js';
export { Raft } from './raft.js';
export { RULES, type LastHeard, type Rules } from './rules.js';
export type { RaftState } from './state.js';

/** Exports the parts of the command line that other tools use, such as the prompt for `npm start`. */
export type { ClusterView } from '../../../runtime/rpc/admin/admin.js';
export type { ClusterResponse, NodeView } from '../../../proto/generated/relevo/v1/admin.js';
export type { NodeState } from '../../../proto/generated/relevo/v1/session.js';
export { Invocation } from './invocation.js';
export { StatusClient, findLeader } from './cluster/status-client.js';
export { newestStateFile } from './files/data-files.js';
export { ExitCode, exitCodeForError, PreconditionFailed, UsageError } from './exit-code.js';
export { terminalEnvironment } from './terminal.js';
export { Prompt } from './prompt/prompt.js';
export { settingsForEndpoints } from './settings.js';
export { findCommand, type Command } from './command.js';
export { parseSeconds, parseWholeNumber } from './option-values.js';
export { clusterCommand } from './commands/cluster.js';
export { runProgram } from './program.js';
export { COMMANDS, commandsWith } from './commands/index.js';

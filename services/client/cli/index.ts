/** Exports the parts of the command line that other tools use, such as the prompt for `npm start`. */
export type { ClusterView } from '#runtime/rpc/admin/admin.js';
export type { ClusterResponse } from '#proto/generated/relevo/v1/admin.js';
export type { NodeState } from '#proto/generated/relevo/v1/envelope.js';
export { Invocation } from './invocation.js';
export { ClusterStatus } from './cluster/cluster-status.js';
export { StatusClient, findLeader } from './cluster/status-client.js';
export { newestSnapshot } from './files/data-files.js';
export { ExitCode, exitCodeForError, PreconditionFailed } from './exit-code.js';
export { terminalEnvironment } from './terminal.js';
export { Prompt } from './prompt/prompt.js';
export { settingsForEndpoints, type Settings } from './settings.js';
export type { CliEnvironment } from './environment.js';
export type { ActionOptions, Launcher, LauncherAction } from './invocation.js';
export {
  findNode,
  findNodes,
  findServices,
  type Service,
  type Services,
} from './cluster/services.js';
export { shortPath } from './files/node-directories.js';
export { loadCommands } from './commands/index.js';
export { withLoginAdvice } from './login.js';

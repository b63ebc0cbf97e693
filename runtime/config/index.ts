/** The public interface of the settings. Each program loads one validated, frozen configuration here. */
export { explainListenError, describePortHolder } from './host/busy-port.js';
export { type ClientConfig, loadClientConfig } from './client.js';
export { dataDirectorySetting } from './host/data-directory.js';
export {
  checkSettingName,
  settingsDirectory,
  invocationDirectory,
  misspeltVariables,
} from './sources/dot-env.js';
export { nodeUsage, proxyUsage } from './usage.js';
export { DIRECTORY_MODE, FILE_MODE } from './host/file-modes.js';
export { inferHostRole, type HostRole } from './host/host-role.js';
export { loadNodeChoices, loadNodeConfig, type NodeConfig } from './node.js';
export {
  DEFAULT_PORT,
  HTTP_PORT_OFFSET,
  listsConflict,
  offsetPort,
  type NodeAddress,
  parseNodeAddress,
  formatNodeAddress,
  parseNodeList,
  formatClientAddresses,
  formatNodeList,
  PEER_PORT_OFFSET,
  quorumSize,
  shortenNodeList,
} from './node-list.js';
export { name as nodeName } from './parsers.js';
export { parseEndpoint, endpointText } from '../text/addresses.js';
export { ConfigError, type Problem } from './problem.js';
export {
  loadProxyConfig,
  type EtcdBackend,
  type DashboardConfig,
  type ProxyConfig,
} from './proxy.js';
export { listAdvertised, listensAt, proxyEndpoint } from './host/advertised.js';
export { DATA_ROOT, registerProxies } from './sources/directory-cluster.js';
export {
  PER_PROCESS_SETTINGS,
  OWN_CERTIFICATES,
  readLocalCluster,
  type LocalCluster,
} from './local-cluster.js';
export { HTTP_PROXY_VARIABLE, prefixedName } from './sources/names.js';
export type { SettingTable } from './setting.js';
export { CLIENT_SETTINGS, NODE_SETTINGS, PROXY_SETTINGS } from './settings/index.js';
export { asksForHelp } from './sources/sources.js';

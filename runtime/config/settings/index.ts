/** All settings. docs/settings.md and .env.example are generated from these tables. */
export { CLIENT_SETTINGS } from './client.js';
export { NODE_SETTINGS } from './node.js';
export { BACKEND_SETTINGS } from './backend.js';
export { PROXY_SETTINGS } from './proxy.js';
export { TLS_SETTINGS } from './tls.js';
export { CLUSTER_SETTINGS, SERVICE_SETTINGS } from './shared.js';

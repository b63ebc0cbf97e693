/**
 * The public interface for using certificates: loading them, and deciding who may connect. `trust.ts` has the rules.
 */
export { checkIdentities, warnDaily } from './expiry.js';
export { readFileValidity, readMaterial, TlsProblem, type Profile } from './files.js';
export { callerNames, CLUSTER_SERVER_NAME, TlsGate } from './gate.js';
export { TlsIdentity } from './identity.js';
export { isLoopback, PLAINTEXT, checkPlaintextHosts, type Plaintext } from './plaintext.js';
export { hasHost } from './names.js';
export {
  clientProfile,
  hasClusterTls,
  identityFiles,
  nodeProfiles,
  proxyProfiles,
  type NodeProfiles,
  type Role,
  type TlsSettings,
} from './profiles.js';
export { translateCipherSuites, TLS_VERSIONS } from './protocol.js';
export { verifyNames, type CertificateNames } from './trust.js';

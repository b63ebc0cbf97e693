/**
 * The modes of what Relevo creates, as in etcd (client/pkg/fileutil): only the owner has access. Data files contain
 * every value, whatever rights the users of the cluster have.
 */
export const DIRECTORY_MODE = 0o700;
export const FILE_MODE = 0o600;

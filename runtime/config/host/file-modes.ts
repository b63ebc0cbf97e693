/**
 * The permissions of the files and directories that Relevo creates. Only the owner has access, as in etcd
 * (client/pkg/fileutil), because the data files contain every value, whatever rights the users of the cluster have.
 */
export const DIRECTORY_MODE = 0o700;
export const FILE_MODE = 0o600;

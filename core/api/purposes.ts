/**
 * The rights for the calls that a proxy or a node answers by itself. Only the replicated state has the users. So such a
 * call names its purpose, and a replica checks the caller (extensions.proto, CheckRights). While authentication is
 * enabled, each purpose needs either any login or the role root. The rights are those of etcd 3.7.
 */
export const PURPOSES = {
  status: 'login',
  defragment: 'root',
  hash: 'root',
  downgrade: 'root',
  dashboard: 'root',
  'hash keys': 'root',
  'list files': 'root',
  'read file': 'root',
  observe: 'root',
  'inflict fault': 'root',
  'report archive': 'root',
} as const;

export type Purpose = keyof typeof PURPOSES;

export const isPurpose = (text: string): text is Purpose => Object.hasOwn(PURPOSES, text);

/**
 * The rights for the calls that a proxy answers by itself. Only the nodes know the users. So the proxy names the
 * purpose of such a call, and a node checks the caller (extensions.proto, CheckRights). While authentication is
 * enabled, each purpose needs either any login or the role root. The rights are those of etcd 3.7.
 */
export const PURPOSES = {
  status: 'login',
  'change member': 'root',
  'move leader': 'root',
  defragment: 'root',
  hash: 'root',
  downgrade: 'root',
  dashboard: 'root',
} as const;

export type Purpose = keyof typeof PURPOSES;

export const isPurpose = (text: string): text is Purpose => Object.hasOwn(PURPOSES, text);

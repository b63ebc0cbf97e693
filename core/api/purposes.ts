/**
 * What a proxy answers by itself, and what the caller needs for it while authentication is enabled: any login, or the role
 * root. The proxy asks a node whether the caller has that (extensions.proto, CheckRights). The rights are those of etcd 3.7.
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

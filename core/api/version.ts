/** The version of etcd that Relevo reports to etcd's clients and tools. */

/** The version of etcd whose API this is. Some clients use newer functions only if this version is high enough. */
export const ETCD_VERSION = '3.7.4';

/** The version without its patch number, as etcd uses it for a whole cluster. */
export const ETCD_CLUSTER_VERSION = ETCD_VERSION.replace(/\.\d+$/, '');

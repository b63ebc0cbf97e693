/** The version of etcd whose API this is. Some clients use newer functions only if it is high enough. */
export const ETCD_VERSION = '3.7.4';

/** The same without the patch number. */
export const ETCD_CLUSTER_VERSION = ETCD_VERSION.replace(/\.\d+$/, '');

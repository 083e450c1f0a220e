/**
 * The version of etcd whose interface this is. With `RejectOldCluster`, clientv3 3.7 refuses an
 * earlier one. Kubernetes needs 3.5.13 to read lists from its cache, and kubeadm needs 3.5.24.
 */
export const ETCD_VERSION = "3.6.17";

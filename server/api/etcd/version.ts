/**
 * The version of etcd whose interface this is. Kubernetes reads lists from its cache only if the
 * version can report the progress of watches reliably, which is so from 3.5.13 on. kubeadm refuses
 * an external etcd below 3.5.24.
 */
export const ETCD_VERSION = "3.5.37";

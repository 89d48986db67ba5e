/**
 * The versions of the programs in the Kubernetes tests. The Go modules under `binaries/` must name
 * the same versions, which a test checks.
 */

/** The last minor version whose kubelet supports containerd 1.6 of Debian 12. */
export const KUBERNETES_VERSION = '1.35.4';
export const HELM_VERSION = '4.3.1';
export const COREDNS_VERSION = '1.14.7';

/** Prebuilt packages of conda-forge, which lag behind the releases. */
export const CONDA_VERSIONS = {
  actionlint: '1.7.12',
  kubernetes: '1.34.3',
  'kubernetes-helm': '4.2.0',
  seaweedfs: '4.18',
} as const;

/** The version of Go that can build all modules. */
export const GO_VERSION = '1.26';

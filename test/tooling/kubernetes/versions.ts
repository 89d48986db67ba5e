/**
 * The versions of the programs in the Kubernetes tests. The Go modules under `binaries/` must name
 * the same versions, which a test checks.
 */

export const COREDNS_VERSION = '1.15.0';

/** Packages of conda-forge. No kubelet after 1.35 supports containerd 1.6 of Debian 12. */
export const CONDA_VERSIONS = {
  actionlint: '1.7.12',
  kubernetes: '1.34.3',
  'kubernetes-helm': '4.2.0',
  // Only for Cassandra, which does not start on Java 25.
  openjdk: '17.0.18',
  seaweedfs: '4.18',
} as const;

/** The version of Go that can build all modules. */
export const GO_VERSION = '1.27';

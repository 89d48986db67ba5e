/**
 * What the operator uses of the Kubernetes client at run time. The build replaces this module by a
 * bundle, because the whole library would be a fifth of every installation of the server.
 */
export { createConfiguration, KubeConfig, RequestContext } from '@kubernetes/client-node';

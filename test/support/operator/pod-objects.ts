/** The parts of pods and volume claims that a simulated node reads. */
import type { KubernetesObject } from '../../tooling/kubernetes/kubernetes-api.ts';

export interface ClaimObject extends KubernetesObject {
  readonly spec: {
    readonly volumeName?: string;
    readonly storageClassName?: string;
    readonly resources: { readonly requests: { readonly storage: string } };
  };
  readonly status: {
    readonly phase?: string;
    readonly capacity?: { readonly storage: string };
    readonly allocatedResourceStatuses?: { readonly storage?: string };
  };
}

export interface PodObject extends KubernetesObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly subdomain?: string;
    readonly containers: readonly {
      readonly image: string;
      readonly args: readonly string[];
      readonly env?: readonly { readonly name: string; readonly value?: string }[];
    }[];
    readonly initContainers?: readonly { readonly args: readonly string[] }[];
    readonly volumes?: readonly {
      readonly name: string;
      readonly persistentVolumeClaim?: { readonly claimName: string };
      readonly downwardAPI?: { readonly items: readonly { path: string; fieldRef: { fieldPath: string } }[] };
      readonly secret?: { readonly secretName: string };
    }[];
  };
  readonly status: {
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

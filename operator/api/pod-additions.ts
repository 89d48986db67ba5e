/**
 * What a GraveyarCluster adds to its pods: variables, volumes and a security context, with the
 * field names of `core/v1`. There are no volumes of the node: the right to write a GraveyarCluster
 * must not give access to it.
 */
import * as z from 'zod';
import { quantityText, secretName, textMap } from './kubernetes-fields.ts';
import { rules } from './member-settings.ts';
import { VARIABLE_RULE } from './server-config.ts';

const text = (description: string) => z.string().min(1).describe(description);
const flag = (description: string) => z.boolean().describe(description).exactOptional();
const id = (description: string) => z.int().min(0).max(2_147_483_647).describe(description);
const uniqueBy = (key: string) => ({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': [key] });

const name = secretName.describe('Name of the object, in the same namespace.');
const optional = flag(
  'Whether pods start without it. Default: false for a ConfigMap; a Secret may be missing, which the status reports.',
);
const keyOfObject = z.object({ name, key: text('Key in the object.'), optional });

export const env = z
  .array(
    z.object({
      name: z.string().min(1).max(253).meta(rules(VARIABLE_RULE)).describe('Name of the variable.'),
      value: z.string().describe('Its value.').exactOptional(),
      valueFrom: z
        .object({
          secretKeyRef: keyOfObject.describe('A key of a Secret.').exactOptional(),
          configMapKeyRef: keyOfObject.describe('A key of a ConfigMap.').exactOptional(),
          fieldRef: z
            .object({ apiVersion: text('Version of the path.').exactOptional(), fieldPath: text('Path of the field.') })
            .describe('A field of the pod.')
            .exactOptional(),
          resourceFieldRef: z
            .object({
              resource: text('Such as limits.memory.'),
              divisor: quantityText.describe('Unit.').exactOptional(),
            })
            .describe('A request or limit of the container.')
            .exactOptional(),
        })
        .describe('Source of its value.')
        .exactOptional(),
    }),
  )
  .max(128)
  .meta(uniqueBy('name'))
  .describe('Additional environment variables, as in a container. Settings of the server belong in config.');

export const envFrom = z
  .array(
    z.object({
      prefix: z.string().describe('Prefix of the names.').exactOptional(),
      secretRef: z.object({ name, optional }).describe('A Secret.').exactOptional(),
      configMapRef: z.object({ name, optional }).describe('A ConfigMap.').exactOptional(),
    }),
  )
  .max(32)
  .describe('Secrets and ConfigMaps whose keys become variables, as in a container. Pods read them when they start.');

const mode = z.int().min(0).max(0o777).describe('Permissions of files.').exactOptional();
const items = z
  .array(z.object({ key: text('Key in the object.'), path: text('Relative path of its file.'), mode }))
  .describe('Keys to mount. Default: all.')
  .exactOptional();
const files = z.object({ name, items, optional });

const projection = z.object({
  secret: files.describe('A Secret.').exactOptional(),
  configMap: files.describe('A ConfigMap.').exactOptional(),
  serviceAccountToken: z
    .object({
      path: text('Relative path of its file.'),
      audience: text('Audience of the token.').exactOptional(),
      expirationSeconds: z.int().min(600).describe('Lifetime of the token.').exactOptional(),
    })
    .describe('A token of the service account.')
    .exactOptional(),
});

const volumeSources = {
  secret: z.object({ secretName: name, items, optional, defaultMode: mode }).describe('A Secret.').exactOptional(),
  configMap: files.extend({ defaultMode: mode }).describe('A ConfigMap.').exactOptional(),
  projected: z
    .object({ sources: z.array(projection).describe('The sources.'), defaultMode: mode })
    .describe('Several sources in one directory.')
    .exactOptional(),
  emptyDir: z
    .object({
      medium: z.enum(['', 'Memory']).describe('Where the files are. Default: on disk.').exactOptional(),
      sizeLimit: quantityText.describe('Largest size.').exactOptional(),
    })
    .describe('An empty directory.')
    .exactOptional(),
  persistentVolumeClaim: z
    .object({ claimName: name, readOnly: flag('Whether it is read-only.') })
    .describe('A claim that all pods share.')
    .exactOptional(),
  csi: z
    .object({
      driver: text('Name of the driver.'),
      readOnly: flag('Whether it is read-only.'),
      volumeAttributes: textMap.describe('Parameters of the driver.').exactOptional(),
      nodePublishSecretRef: z.object({ name }).describe('Secret for the driver.').exactOptional(),
    })
    .describe('An ephemeral volume of a CSI driver, such as that of a secret store.')
    .exactOptional(),
};

/** In the pod, the name has a prefix of 6 characters. */
const volumeName = z
  .string()
  .max(57)
  .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/)
  .describe('Name of the volume.');

const SOURCES = Object.keys(volumeSources);

export const volumes = z
  .array(
    z.object({ name: volumeName, ...volumeSources }).meta(
      // Kubernetes would make an empty directory of a source that was dropped as unknown.
      rules({
        rule: `[${SOURCES.map((source) => `has(self.${source})`).join(', ')}].exists_one(given, given)`,
        message: `must have one of ${SOURCES.join(', ')}`,
      }),
    ),
  )
  .max(32)
  .meta(uniqueBy('name'))
  .describe(`Additional volumes, as in a pod: ${SOURCES.join(', ')}.`);

export const volumeMounts = z
  .array(
    z.object({
      name: volumeName,
      mountPath: z.string().max(1024).regex(/^\//).describe('Absolute path in the container.'),
      subPath: z.string().describe('Path in the volume. Such a mount does not follow changes.').exactOptional(),
      readOnly: flag('Whether it is read-only.'),
    }),
  )
  .max(32)
  .meta(uniqueBy('mountPath'))
  .describe('Where the additional volumes are mounted, as in a container.');

const profile = z.object({
  type: z.enum(['RuntimeDefault', 'Localhost', 'Unconfined']).describe('Kind of the profile.'),
  localhostProfile: text('Name of a profile of the node.').exactOptional(),
});

/** `core/v1` PodSecurityContext. */
export const podSecurityContext = z.object({
  runAsUser: id('User id. Default: 65532.').min(1).exactOptional(),
  runAsGroup: id('Group id. Default: the user id.').exactOptional(),
  runAsNonRoot: z.boolean().describe('Whether root is refused. Default: true.').exactOptional(),
  fsGroup: id('Group that owns the volumes. Default: the user id.').exactOptional(),
  fsGroupChangePolicy: z.enum(['Always', 'OnRootMismatch']).describe('When files get that group.').exactOptional(),
  supplementalGroups: z.array(id('Group id.')).describe('Further groups.').exactOptional(),
  seLinuxOptions: z
    .object({
      user: text('User.').exactOptional(),
      role: text('Role.').exactOptional(),
      type: text('Type.').exactOptional(),
      level: text('Level.').exactOptional(),
    })
    .describe('SELinux context.')
    .exactOptional(),
  seccompProfile: profile.describe('Seccomp profile. Default: RuntimeDefault.').exactOptional(),
  appArmorProfile: profile.describe('AppArmor profile.').exactOptional(),
});

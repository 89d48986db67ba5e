/**
 * The bill of materials of a release, in CycloneDX: the libraries that are installed with the
 * server or bundled into it, at the versions of the lock file.
 */
import { execFileSync } from 'node:child_process';
import { MiB } from '../lib/sizes.ts';
import { PAGE_LIBRARIES } from '../web/build-page.ts';
import { manifestIn, ROOT } from './checkout.ts';

/** These are development dependencies for npm, but their code reaches users. */
const BUNDLED = ['@azure/storage-blob', '@kubernetes/client-node', ...PAGE_LIBRARIES];

interface Bill {
  readonly metadata: { readonly component: Component };
  readonly components: readonly Component[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

interface Component {
  /** `name@version`. */
  readonly 'bom-ref': string;
}

/** Returns the document as JSON. Needs npm, but no network. */
export function billOfMaterials(): string {
  // Without the last flag, npm takes our override of Emmett's peer dependency for a conflict.
  const args = [
    'sbom',
    '--sbom-format=cyclonedx',
    '--sbom-type=application',
    '--package-lock-only',
    '--legacy-peer-deps',
  ];
  const bill = JSON.parse(execFileSync('npm', args, { cwd: ROOT, encoding: 'utf8', maxBuffer: 64 * MiB })) as Bill;
  const { name, dependencies = {} } = manifestIn('.');
  const direct = [...Object.keys(dependencies), ...BUNDLED].map(
    (library) => `${library}@${manifestIn(`node_modules/${library}`).version}`,
  );
  const graph = new Map(bill.dependencies.map(({ ref, dependsOn }) => [ref, dependsOn]));
  const root = bill.metadata.component['bom-ref'];
  graph.set(root, direct);
  const shipped = new Set([root]);
  for (const ref of shipped) for (const next of graph.get(ref) ?? []) shipped.add(next);
  const ofRelease = {
    ...bill,
    // npm names the root after its folder.
    metadata: { ...bill.metadata, component: { ...bill.metadata.component, name } },
    components: bill.components
      .filter((component) => shipped.has(component['bom-ref']))
      .map((component) => ({ ...component, scope: 'required', properties: [] })),
    dependencies: [...shipped].map((ref) => ({ ref, dependsOn: graph.get(ref) })),
  };
  return `${JSON.stringify(ofRelease, null, 2)}\n`;
}

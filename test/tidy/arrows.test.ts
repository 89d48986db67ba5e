// Which folder may import which. A failure names the import that breaks the rule.
import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { SourceFile } from '../tooling/syntax-trees.ts';
import { isProjectFile, operatorSources, productSources, ROOT, serverSources, sources } from './sources.ts';

/**
 * The folders of `src` that each folder of `src` may import, besides itself. A subfolder that is
 * listed does not count as part of its parent.
 */
const ARROWS: Readonly<Record<string, readonly string[]>> = {
  lib: [],
  domain: ['lib'],
  raft: ['lib'],
  'storage/record': ['domain', 'lib'],
  'runtime/net': ['lib'],
  'runtime/config': ['runtime/net', 'lib'],
  wire: ['domain', 'runtime/net', 'lib'],
  'runtime/telemetry': ['domain', 'runtime/net', 'lib'],
  'runtime/certificates': ['runtime/net'],
  'storage/ports': ['domain', 'lib', 'storage/record'],
  storage: ['storage/ports', 'storage/indexes', 'storage/migrations', 'domain', 'raft', 'lib', 'storage/record'],
  'storage/indexes': ['storage/ports', 'storage', 'domain', 'lib', 'runtime/telemetry', 'storage/record'],
  'storage/migrations': ['storage', 'storage/cql', 'domain', 'lib'],
  'storage/cql': [
    'storage/ports',
    'storage',
    'storage/indexes',
    'storage/migrations',
    'domain',
    'lib',
    'runtime/telemetry',
    'storage/record',
  ],
  cluster: [
    'storage/ports',
    'raft',
    'storage',
    'storage/indexes',
    'domain',
    'lib',
    'runtime/telemetry',
    'storage/record',
  ],
  'cluster/peer': ['wire', 'cluster', 'raft', 'domain', 'runtime/net', 'lib', 'runtime/telemetry', 'storage/ports'],
  backup: ['storage', 'storage/ports', 'storage/record', 'domain', 'runtime/net', 'lib'],
  tools: ['storage/ports', 'cluster', 'storage', 'storage/cql', 'raft', 'domain', 'lib', 'storage/record'],
  'tools/restore': ['lib', 'tools', 'security', 'storage/ports', 'storage', 'domain', 'storage/record', 'backup'],
  pipeline: ['storage/ports', 'domain', 'lib', 'runtime/telemetry', 'storage/record'],
  security: ['pipeline', 'domain', 'runtime/net', 'lib', 'runtime/telemetry'],
  jobs: ['storage/ports', 'pipeline', 'domain', 'lib', 'runtime/telemetry'],
  'jobs/archive': [
    'jobs',
    'pipeline',
    'storage/ports',
    'storage',
    'domain',
    'lib',
    'runtime/telemetry',
    'storage/record',
    'backup',
  ],
  'jobs/webhooks': [
    'jobs/consumer-groups',
    'security',
    'domain',
    'runtime/net',
    'lib',
    'runtime/telemetry',
    'storage/record',
  ],
  'jobs/consumer-groups': [
    'jobs',
    'security',
    'pipeline',
    'storage/ports',
    'domain',
    'lib',
    'runtime/telemetry',
    'storage/record',
  ],
  'jobs/projections': [
    'jobs',
    'security',
    'pipeline',
    'storage/ports',
    'domain',
    'lib',
    'runtime/telemetry',
    'storage/record',
  ],
  grpc: [
    'jobs/projections',
    'wire',
    'security',
    'pipeline',
    'jobs/consumer-groups',
    'storage/ports',
    'domain',
    'runtime/net',
    'lib',
    'runtime/telemetry',
    'storage/record',
  ],
  'grpc/kurrent': [
    'jobs/projections',
    'grpc',
    'wire',
    'security',
    'pipeline',
    'jobs/consumer-groups',
    'storage/ports',
    'domain',
    'runtime/net',
    'lib',
    'storage/record',
  ],
  web: ['grpc', 'wire', 'security', 'storage/ports', 'domain', 'runtime/net', 'lib', 'runtime/telemetry'],
  'web/page': ['security', 'runtime/config', 'domain', 'lib'],
  client: ['wire', 'domain', 'runtime/net', 'lib'],
  'tools/verify': ['client', 'domain', 'lib'],
  'runtime/exit': ['runtime/config', 'domain', 'runtime/net'],
  'tools/import-export': [
    'tools/import-export/parquet',
    'tools/import-export/source',
    'tools/import-export/from-store',
    'client',
    'runtime/exit',
    'jobs/projections',
    'domain',
    'lib',
  ],
  'tools/import-export/source': ['wire', 'domain', 'runtime/net', 'lib'],
  'tools/import-export/from-store': [
    'tools/import-export',
    'tools/import-export/source',
    'client',
    'runtime/exit',
    'grpc/kurrent',
    'jobs/consumer-groups',
    'jobs/projections',
    'security',
    'wire',
    'domain',
    'lib',
  ],
  'tools/import-export/parquet': [
    'tools/import-export',
    'client',
    'runtime/exit',
    'storage',
    'domain',
    'lib',
    'storage/record',
    'backup',
  ],
  // The composition roots.
  server: [
    'jobs/projections',
    'web',
    'runtime/exit',
    'runtime/config',
    'grpc',
    'grpc/kurrent',
    'cluster/peer',
    'jobs/archive',
    'jobs/webhooks',
    'jobs/consumer-groups',
    'security',
    'pipeline',
    'storage/ports',
    'cluster',
    'storage',
    'storage/cql',
    'domain',
    'runtime/net',
    'lib',
    'runtime/telemetry',
    'backup',
  ],
  testing: [
    'jobs/projections',
    'server',
    'client',
    'grpc',
    'grpc/kurrent',
    'jobs/consumer-groups',
    'jobs/webhooks',
    'security',
    'pipeline',
    'storage/ports',
    'cluster',
    'storage',
    'runtime/config',
    'runtime/net',
    'lib',
    'runtime/telemetry',
  ],
  cli: ['client', 'runtime/config', 'runtime/exit', 'domain', 'runtime/net', 'lib'],
};

/**
 * What parts of `src/cli` may import besides. All other commands reach a store only through the
 * SDK.
 */
const COMMAND_ARROWS: Readonly<Record<string, readonly string[]>> = {
  'import-export/repeating-readers.ts': ['jobs/projections'],
  'access/': ['security'],
  'backup/': ['tools', 'storage/ports', 'wire', 'storage/record', 'backup'],
  'bench/': ['wire'],
  'certs/': ['runtime/certificates'],
  'check-command.ts': ['storage', 'storage/cql'],
  'cluster/': ['tools'],
  'consumer-groups/': ['tools/import-export'],
  'copy/': ['server', 'tools', 'storage', 'storage/cql'],
  'cql-command.ts': ['server', 'storage/cql', 'storage/migrations'],
  'events/': ['tools/import-export'],
  'events/local-filter.ts': ['grpc', 'pipeline', 'storage/record'],
  'import-export/': [
    'tools/import-export',
    'tools/import-export/from-store',
    'tools/import-export/parquet',
    'tools/import-export/source',
    'backup',
  ],
  'projections/': ['jobs/projections'],
  'restore/': [
    'tools/import-export',
    'tools',
    'tools/restore',
    'storage/ports',
    'storage',
    'runtime/telemetry',
    'backup',
  ],
  'verify/': ['tools/verify'],
  'serve-command.ts': ['server', 'storage', 'runtime/telemetry'],
};

/**
 * The folders that each folder of `operator` may import, besides itself. `/` stands for the files
 * directly in `operator`. Nothing in `src` imports from `operator`.
 */
const OPERATOR_ARROWS: Readonly<Record<string, readonly string[]>> = {
  api: ['src/runtime/config', 'src/domain'],
  resources: ['operator/api', 'src/runtime/config'],
  plan: ['operator/api', 'operator/resources', 'src/domain'],
  kubernetes: ['src/lib', 'src/runtime/telemetry'],
  observe: ['kubernetes', 'plan', 'resources', 'api']
    .map((folder) => `operator/${folder}`)
    .concat('src/lib', 'src/runtime/net', 'src/client', 'src/runtime/exit'),
  apply: ['observe', 'kubernetes', 'plan', 'resources', 'api']
    .map((folder) => `operator/${folder}`)
    .concat('src/lib', 'src/client', 'src/runtime/certificates'),
  controller: ['apply', 'observe', 'kubernetes', 'plan', 'resources', 'api']
    .map((folder) => `operator/${folder}`)
    .concat('src/lib', 'src/runtime/telemetry'),
  declared: ['controller', 'observe', 'kubernetes', 'resources', 'api']
    .map((folder) => `operator/${folder}`)
    .concat('src/lib', 'src/client', 'src/domain', 'src/security'),
  '/': ['operator', 'src/lib', 'src/runtime/config', 'src/runtime/telemetry'],
};

function folderOf(path: string): string {
  const listed = Object.keys(ARROWS).filter((folder) => path.startsWith(`src/${folder}/`));
  return listed.sort((a, b) => b.length - a.length)[0] ?? path.split('/')[1] ?? '';
}

function mayImport(from: SourceFile, to: string): boolean {
  if (!to.startsWith('src/')) return false;
  const here = folderOf(from.path);
  if (here === 'main.ts' || folderOf(to) === here) return true;
  const parts = Object.entries(COMMAND_ARROWS).filter(([part]) => from.path.startsWith(`src/cli/${part}`));
  return [...(ARROWS[here] ?? []), ...parts.flatMap(([, folders]) => folders)].includes(folderOf(to));
}

function operatorMayImport(from: SourceFile, to: string): boolean {
  const parts = from.path.split('/');
  const here = parts.length === 2 ? '/' : (parts[1] ?? '');
  if (here !== '/' && to.startsWith(`operator/${here}/`)) return true;
  return (OPERATOR_ARROWS[here] ?? []).some((folder) => to.startsWith(`${folder}/`));
}

/** The imports that `isAllowed` rejects, as `from -> to`. */
function forbidden(among: readonly SourceFile[], isAllowed: (from: SourceFile, to: string) => boolean): string[] {
  return among.flatMap((from) =>
    from.imports.filter((to) => isProjectFile(to) && !isAllowed(from, to)).map((to) => `${from.path} -> ${to}`),
  );
}

/** The cycles of imports between the parts of the product. `partOf` names the part of a file. */
function cyclesAmong(partOf: (path: string) => string): string[] {
  const graph = new Map<string, Set<string>>();
  for (const [part, files] of Map.groupBy(productSources, ({ path }) => partOf(path))) {
    graph.set(part, new Set(files.flatMap(({ imports }) => imports.map(partOf)).filter((to) => to !== part)));
  }
  const done = new Set<string>();
  const cycles: string[] = [];
  const walk = (path: string, trail: readonly string[]): void => {
    if (trail.includes(path)) {
      cycles.push([...trail.slice(trail.indexOf(path)), path].join(' -> '));
      return;
    }
    if (done.has(path)) return;
    for (const to of graph.get(path) ?? []) walk(to, [...trail, path]);
    done.add(path);
  };
  for (const path of graph.keys()) walk(path, []);
  return cycles;
}

describe('imports', () => {
  it('are found in the sources', () => {
    expect(serverSources.length).toBeGreaterThan(20);
    expect(operatorSources.length).toBeGreaterThan(20);
    const imports = serverSources.flatMap((source) => source.imports);
    expect(imports.filter((to) => to.startsWith('src/')).length).toBeGreaterThan(20);
  });

  it('follow the arrows between the folders of src', () => {
    expect(forbidden(serverSources, mayImport)).toEqual([]);
  });

  it('follow the arrows between the folders of operator', () => {
    expect(forbidden(operatorSources, operatorMayImport)).toEqual([]);
  });

  it('use every arrow', () => {
    const isUsed = (from: string, to: string): boolean =>
      productSources.some(
        ({ path, imports }) => path.startsWith(from) && imports.some((one) => one.startsWith(`${to}/`)),
      );
    const arrows = [
      ...Object.entries(ARROWS).flatMap(([from, folders]) =>
        folders.map((to) => [`src/${from}/`, `src/${to}`] as const),
      ),
      ...Object.entries(COMMAND_ARROWS).flatMap(([from, folders]) =>
        folders.map((to) => [`src/cli/${from}`, `src/${to}`] as const),
      ),
      ...Object.entries(OPERATOR_ARROWS).flatMap(([from, folders]) =>
        folders.map((to) => [from === '/' ? 'operator/' : `operator/${from}/`, to] as const),
      ),
    ];
    expect(arrows.filter(([from, to]) => !isUsed(from, to))).toEqual([]);
  });

  it('have arrows for every folder of src', () => {
    const folders = new Set(serverSources.map(({ path }) => folderOf(path)));
    expect([...folders].filter((folder) => folder !== 'main.ts' && !(folder in ARROWS))).toEqual([]);
  });

  it('name existing files, with their extension', () => {
    const broken = sources.flatMap(({ path, imports }) =>
      imports
        .filter(isProjectFile)
        .filter((to) => !/\.(tsx?|js)$/.test(to) || !existsSync(`${ROOT}/${to}`))
        .map((to) => `${path} -> ${to}`),
    );
    expect(broken).toEqual([]);
  });

  it('form no cycle of files, type-only imports included', () => {
    expect(cyclesAmong((path) => path)).toEqual([]);
  });

  it('form no cycle between the folders of src and operator', () => {
    expect(cyclesAmong((path) => path.split('/', 2).join('/'))).toEqual([]);
  });

  it('never lead from the product or its build to the tests', () => {
    expect(forbidden(sources, ({ path }, to) => path.startsWith('test/') || !to.startsWith('test/'))).toEqual([]);
  });

  it('never lead from the product to its build, which is not installed', () => {
    expect(forbidden(productSources, (_, to) => !to.startsWith('src/build/'))).toEqual([]);
  });
});

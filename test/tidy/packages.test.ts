// Which packages the project uses, and which files may import them.
import { readFileSync } from 'node:fs';
import ts from 'typescript-6';
import { describe, expect, it } from 'vitest';
import { OPTIONAL_PEERS } from '../../src/build/client-package/entry-points.ts';
import { isProjectFile, operatorSources, productSources, ROOT, sources } from './sources.ts';

type Manifest = Record<string, Record<string, string>>;

const manifestIn = (folder: string): Manifest =>
  JSON.parse(readFileSync(`${ROOT}/${folder}/package.json`, 'utf8')) as Manifest;
const manifest = manifestIn('.');
const allPackages = { ...manifest['dependencies'], ...manifest['devDependencies'] };
/** Files that run only in a checkout, or are bundled. */
const NEVER_INSTALLED = /^(test\/|src\/build\/|src\/web\/(page\/|build-page\.ts))/;

/** Paths of the files that import a package or a part of it. */
function importersOf(name: string): string[] {
  return sources
    .filter(({ imports }) => imports.some((specifier) => specifier === name || specifier.startsWith(`${name}/`)))
    .map(({ path }) => path);
}

describe('packages', () => {
  it('are listed in package.json, those of the product as dependencies', () => {
    const known = new Set(Object.keys(allPackages));
    const runtime = new Set([
      ...Object.keys({ ...manifest['dependencies'], ...OPTIONAL_PEERS }),
      '@azure/storage-blob',
      '@kubernetes/client-node',
    ]);
    const unknown = sources.flatMap(({ path, imports }) =>
      imports
        .filter((to) => !isProjectFile(to) && !to.startsWith('node:'))
        .map((to) => to.split('/', to.startsWith('@') ? 2 : 1).join('/'))
        .filter((name) => !(NEVER_INSTALLED.test(path) ? known : runtime).has(name))
        .map((name) => `${path} -> ${name}`),
    );
    expect(unknown).toEqual([]);
  });

  it('may have any version if they are optional, because npm would refuse the whole SDK beside another', () => {
    expect(new Set(Object.values(OPTIONAL_PEERS))).toEqual(new Set(['*']));
  });

  it('are pinned to exact versions', () => {
    const versions = Object.entries(allPackages);
    expect(versions.filter(([, version]) => !/^(npm:[\w-]+@)?\d+\.\d+\.\d+$/.test(version))).toEqual([]);
  });
});

describe('imports of', () => {
  it('node:* do not occur in the pure folders', () => {
    const impure = productSources
      .filter(({ path }) => /^(src\/(domain|raft|web\/page)|operator\/(api|plan))\//.test(path))
      .flatMap(({ path, imports }) => imports.filter((to) => to.startsWith('node:')).map((to) => `${path} -> ${to}`));
    expect(impure).toEqual([]);
  });

  it('Emmett occur only in its adapter, which nothing imports', () => {
    const others = productSources.filter(({ path }) => !path.startsWith('src/client/emmett/'));
    expect(others.flatMap(({ imports }) => imports).filter((to) => to.includes('emmett'))).toEqual([]);
  });

  it('the RocksDB binding occur in one file', () => {
    const users = importersOf('rocksdb-native');
    expect(users.filter((path) => path !== 'src/storage/rocks/binding.ts')).toEqual([]);
  });

  it('the Kubernetes client and of Azure are only of types, outside the modules that the build bundles', () => {
    const used = [...operatorSources, ...productSources].flatMap(({ path, tree }) => {
      const statements = tree.statements.filter(ts.isImportDeclaration);
      const values = statements.filter(
        ({ moduleSpecifier, importClause }) =>
          /@(kubernetes|azure)\//.test(moduleSpecifier.getText(tree)) &&
          importClause?.phaseModifier !== ts.SyntaxKind.TypeKeyword,
      );
      return values.length > 0 ? [path] : [];
    });
    expect(used).toEqual([]);
    expect(importersOf('@kubernetes/client-node').filter((path) => path.startsWith('src/'))).toEqual([]);
  });

  it("the type of grpc-js's calls occur in one file", () => {
    const users = productSources.filter(({ text }) => text.includes('ServerInterceptingCall'));
    expect(users.map(({ path }) => path)).toEqual(['src/grpc/grpc-js/library-call.ts']);
  });

  it('grpc-js occur only in wire, the APIs, the clients and the baseline of benchmarks', () => {
    const users = productSources
      .filter(({ imports }) => imports.some((to) => to.startsWith('@grpc/')))
      .map(({ path }) => path);
    expect(
      users.filter((path) => !/^src\/(wire|grpc|web\/api|client|tools\/import-export\/source|cli\/bench)\//.test(path)),
    ).toEqual([]);
  });
});

it('the package of the server is not private, because npm would refuse to publish it', () => {
  expect(manifest).not.toHaveProperty('private');
});

// The schemas of the custom resources allow whatever the schemas of each release allowed, so the
// API server prunes and refuses no stored field. test/acceptance/operator tries real objects on the
// rules.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { checkOutRelease, RELEASES } from '../../support/releases/checkout.ts';
import { ROOT } from '../../tooling/source-tree.ts';

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema;
  readonly [keyword: string]: unknown;
}

interface Definition {
  readonly spec: { readonly versions: readonly { name: string; schema: { openAPIV3Schema: Schema } }[] };
}

const FILES = 'charts/graveyar-db-operator/files';
/** These keywords constrain no value, or have a comparison of their own. */
const SKIPPED = new Set(['description', 'properties', 'items', 'additionalProperties', 'x-kubernetes-validations']);
/** The first release allowed negative requests and limits, with which no pod can be created. */
const FIRST_RELEASE_ONLY = ['requests', 'limits'].map((name) => `.v1alpha1.spec.resources.${name}[]: minimum`);
/**
 * A new cluster is secure by default. The API server has written the earlier default into each
 * resource of the later releases, so those keep their mode.
 */
const LATER_RELEASES = ['security', 'security.mode'].map((name) => `.v1alpha1.spec.${name}: default`);

function schemaOf(root: string, file: string): Schema {
  const { spec } = JSON.parse(readFileSync(join(root, FILES, file), 'utf8')) as Definition;
  return { properties: Object.fromEntries(spec.versions.map(({ name, schema }) => [name, schema.openAPIV3Schema])) };
}

function allowsAsMuch(keyword: string, old: unknown, now: unknown): boolean {
  if (keyword === 'required') return new Set(now as string[]).isSubsetOf(new Set(old as string[]));
  if (keyword === 'default') return old === undefined || isDeepStrictEqual(old, now);
  if (old === undefined || now === undefined) return now === undefined && !keyword.startsWith('x-');
  if (keyword === 'enum') return new Set(now as string[]).isSupersetOf(new Set(old as string[]));
  if (keyword === 'pattern') return `${now as string}|`.startsWith(`${old as string}|`);
  if (keyword.startsWith('max')) return (now as number) >= (old as number);
  if (keyword.startsWith('min')) return (now as number) <= (old as number);
  return isDeepStrictEqual(old, now);
}

/** Returns the places at which `now` lacks a field of `old`, or allows fewer values. */
function narrowings(old: Schema | undefined, now: Schema | undefined, path = ''): string[] {
  if (old === undefined) return [];
  if (now === undefined) return [`${path}: missing`];
  const keywords = Object.keys({ ...old, ...now }).filter((keyword) => !SKIPPED.has(keyword));
  return [
    ...keywords.filter((one) => !allowsAsMuch(one, old[one], now[one])).map((one) => `${path}: ${one}`),
    ...Object.entries(old.properties ?? {}).flatMap(([name, field]) =>
      narrowings(field, now.properties?.[name], `${path}.${name}`),
    ),
    ...narrowings(old.items, now.items, `${path}[]`),
    ...narrowings(old.additionalProperties, now.additionalProperties, `${path}[]`),
  ];
}

it.each(RELEASES)('every value that the schemas of %s allowed is still allowed', (release) => {
  const { root } = checkOutRelease(release);
  const files = globSync('graveyar*.json', { cwd: join(root, FILES) });
  expect(files).toContain('graveyarclusters.json');
  const found = files.flatMap((file) => narrowings(schemaOf(root, file), schemaOf(ROOT, file)));
  expect(found).toEqual(release === RELEASES[0] ? FIRST_RELEASE_ONLY : LATER_RELEASES);
});

it('the comparison finds what the first release would prune or refuse', () => {
  const file = 'graveyarclusters.json';
  expect(narrowings(schemaOf(ROOT, file), schemaOf(checkOutRelease(RELEASES[0]).root, file))).toEqual(
    expect.arrayContaining([
      '.v1alpha1.status.bootstrapMember: missing',
      '.v1alpha1.spec.replicas: maximum',
      '.v1alpha1.spec.storage: required',
    ]),
  );
});

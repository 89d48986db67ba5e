/**
 * Builds the table of a chart's values for its README, with descriptions from the schema and
 * defaults from values.yaml.
 */

/** The fields of JSON Schema that are used. */
export interface ValuesSchema {
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, ValuesSchema>>;
}

/** Values that Kubernetes or another row documents. They get a single row. */
const AS_IN_KUBERNETES = new Set(['affinity', 'securityContext', 'podSecurityContext', 'selector', 'rw', 'r']);

/**
 * Returns a Markdown table with a row for every value without nested values. Throws if one has no
 * description.
 */
export function valuesTable(schema: ValuesSchema, defaults: Readonly<Record<string, unknown>>): string {
  const rows = rowsOf(schema, defaults, []);
  return ['| Value | Default | Description |', '| --- | --- | --- |', ...rows].join('\n');
}

function rowsOf(schema: ValuesSchema, defaults: unknown, path: readonly string[]): string[] {
  const given = new Map(isMapping(defaults) ? Object.entries(defaults) : []);
  return Object.entries(schema.properties ?? {}).flatMap(([key, described]) => {
    const here = [...path, key].join('.');
    if (here === 'global') return [];
    if (described.description === undefined) throw new Error(`the value ${here} has no description`);
    const fallback = given.get(key);
    if (described.properties !== undefined && !AS_IN_KUBERNETES.has(key))
      return rowsOf(described, fallback, [...path, key]);
    const shown = fallback === undefined ? '' : `\`${JSON.stringify(fallback)}\``;
    return [`| \`${here}\` | ${shown} | ${escaped(described.description)} |`];
  });
}

function escaped(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('<', '&lt;');
}

function isMapping(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

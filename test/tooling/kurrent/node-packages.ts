/**
 * The published SDKs of other event stores for Node. They are development dependencies, so nothing
 * of them reaches a package or the image.
 */
export const NODE_PACKAGES = ['@kurrent/kurrentdb-client', '@eventstore/db-client'] as const;

export type NodePackage = (typeof NODE_PACKAGES)[number];

/** Loads a package. The tests declare the types that both packages have in common. */
export async function loadNodePackage(name: NodePackage): Promise<unknown> {
  return ((await import(name)) as { readonly default: unknown }).default;
}

/**
 * Generates the reference of the SDK as Markdown, from the declarations and comments of its source.
 * It has the exports of the client package, and the types that their declarations name.
 */
import { join } from 'node:path';
import { Application, Converter, DeclarationReflection, normalizePath, ReflectionKind } from 'typedoc';
import type { JSONOutput, ProjectReflection, TypeDocOptions } from 'typedoc';
import type { PluginOptions } from 'typedoc-plugin-markdown';
import { ROOT } from '../../src/build/checkout.ts';
import { CLIENT_PACKAGE, ENTRY_POINTS } from '../../src/build/client-package/entry-points.ts';

/** The module for types that the package uses in its declarations, but does not export. */
const UNEXPORTED = 'unexported';

const OPTIONS: TypeDocOptions & PluginOptions & { internalModule: string } = {
  name: 'SDK reference',
  entryPoints: Object.values(ENTRY_POINTS).map((path) => join(ROOT, path)),
  tsconfig: join(ROOT, 'src/build/tsconfig.build.json'),
  plugin: ['typedoc-plugin-markdown', 'typedoc-plugin-missing-exports'],
  internalModule: UNEXPORTED,
  logLevel: 'Warn',
  // `npm run lint` checks the types.
  skipErrorChecking: true,
  excludeExternals: true,
  disableSources: true,
  readme: 'none',
  groupOrder: ['Classes', 'Functions', 'Constructors', 'Properties', 'Methods', '*', 'Modules'],
  entryFileName: 'index',
  hidePageHeader: true,
  parametersFormat: 'table',
  classPropertiesFormat: 'table',
  interfacePropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  tableColumnSettings: { hideInherited: true, hideModifiers: true, hideOverrides: true, hideSources: true },
};

/** Writes the pages into `folder`. Its `index.md` leads to all others. */
export async function writeSdkReference(folder: string): Promise<void> {
  const application = await Application.bootstrapWithPlugins({ ...OPTIONS, out: folder });
  // The low priority lets the plugins add and remove their declarations first.
  application.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => tidy(application, project), -1000);
  const project = await application.convert();
  if (project !== undefined) await application.generateOutputs(project);
  if (application.logger.hasErrors()) throw new Error('TypeDoc could not generate the reference of the SDK');
}

/** Names each module as applications import it, and removes what applications cannot reach. */
function tidy(application: Application, project: ProjectReflection): void {
  const subpaths = Object.keys(ENTRY_POINTS);
  for (const module of project.children ?? []) {
    const subpath = subpaths.find((name) => ENTRY_POINTS[name] === `src/${module.name}/index.ts`) ?? module.name;
    module.name = subpath === 'index' ? CLIENT_PACKAGE : `${CLIENT_PACKAGE}/${subpath}`;
  }
  // The package does not export the symbols that name these methods.
  for (const method of project.getReflectionsByKind(ReflectionKind.Method)) {
    if (/^\[[A-Z_]+\]$/.test(method.name)) project.removeReflection(method);
  }
  // The first value of a field would be shown as its default, and the lack of one as `undefined`.
  for (const field of project.getReflectionsByKind(ReflectionKind.Property)) {
    const isField = field.parent?.kindOf([ReflectionKind.Class, ReflectionKind.Interface]) === true;
    if (isField && field instanceof DeclarationReflection) delete field.defaultValue;
  }
  for (const id of unreachable(application.serializer.projectToObject(project, normalizePath(ROOT)))) {
    const declaration = project.getReflectionById(id);
    if (declaration !== undefined) project.removeReflection(declaration);
  }
}

/**
 * Returns the ids of the unexported declarations to which no export leads. The plugin adds them
 * for private fields and constructors, which the reference does not show.
 */
function unreachable(project: JSONOutput.ProjectReflection): number[] {
  const members = (project.children ?? []).flatMap(({ children = [] }) => children);
  const unexported = members.filter(({ name }) => name === UNEXPORTED).flatMap(({ children = [] }) => children);
  const left = new Map<unknown, JSONOutput.DeclarationReflection | JSONOutput.ReferenceReflection>(
    unexported.map((declaration) => [declaration.id, declaration]),
  );
  const follow = (part: object): void => {
    for (const [key, value] of Object.entries(part) as [string, unknown][]) {
      const target = key === 'target' ? left.get(value) : undefined;
      if (target !== undefined) left.delete(value);
      const next = target ?? value;
      if (typeof next === 'object' && next !== null) follow(next);
    }
  };
  follow(members.filter(({ name }) => name !== UNEXPORTED));
  return Array.from(left.values(), ({ id }) => id);
}

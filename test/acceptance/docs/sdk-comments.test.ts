// The examples in the comments of the SDK compile, as an application would compile them.
import { join } from 'node:path';
import ts from 'typescript-6';
import { expect, it } from 'vitest';
import { listFiles, ROOT } from '../../tooling/source-tree.ts';
import { parseSource, visit } from '../../tooling/syntax-trees.ts';

/** The names that an example may use without declaring them. Other examples create them. */
const PRELUDE = `
import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { GraveyarClient, memoryDatabase } from './src/client/index.ts';
import type { CommandHandler, ReadModel, TypedClient } from './src/client/index.ts';
type CartEvent = { type: 'item-added'; data: { sku: string } } | { type: 'checked-out' };
declare const client: GraveyarClient;
declare const carts: TypedClient<CartEvent>;
declare const checkouts: CommandHandler<{ isOpen: boolean }, 'check-out', CartEvent>;
declare const products: ReadModel;
`;
const OF_BOTH_CLIENTS = ['append', 'transaction', 'readStream', 'readAll', 'subscribe', 'consume'];
const MAIN_METHODS = {
  GraveyarClient: [...OF_BOTH_CLIENTS, 'constructor', 'typed', 'setStreamMetadata', 'deleteStream', 'eraseEvents'],
  TypedClient: [...OF_BOTH_CLIENTS, 'commandHandler', 'readModel'],
  AppendSession: ['append'],
  CommandHandler: ['handle'],
  ReadModel: ['run', 'until'],
  GroupsClient: ['create'],
  IndexesClient: ['create'],
  ServerProjectionsClient: ['create'],
};

interface Example {
  /** What the comment documents, such as `TypedClient.append`. */
  readonly owner: string;
  readonly code: string;
}

function nameOf(node: ts.Node): string {
  if (ts.isConstructorDeclaration(node)) return 'constructor';
  return ts.getNameOfDeclaration(node as ts.Declaration)?.getText() ?? '';
}

function examplesIn(path: string): Example[] {
  const examples = new Map<ts.JSDocTag, Example>();
  visit(parseSource(path).tree, (node) => {
    for (const tag of ts.getJSDocTags(node).filter(({ tagName }) => tagName.text === 'example')) {
      const code = ts.getTextOfJSDocComment(tag.comment) ?? '';
      examples.set(tag, { owner: `${nameOf(node.parent)}.${nameOf(node)}`, code });
    }
  });
  return [...examples.values()];
}

/** Returns the compiler's errors for each example, in the order of the examples. */
function compile(examples: readonly Example[]): string[][] {
  const files = new Map(examples.map(({ code }, at) => [join(ROOT, `example-${at}.ts`), `${PRELUDE}{\n${code}\n}`]));
  const { config } = ts.readConfigFile(join(ROOT, 'tsconfig.json'), (path) => ts.sys.readFile(path)) as {
    config: { compilerOptions: object };
  };
  const { options } = ts.convertCompilerOptionsFromJson({ ...config.compilerOptions, noUnusedLocals: false }, ROOT);
  const host = ts.createCompilerHost(options);
  host.readFile = (path) => files.get(path) ?? ts.sys.readFile(path);
  const program = ts.createProgram([...files.keys()], options, host);
  return [...files.keys()].map((path) => {
    const file = program.getSourceFile(path);
    const errors = [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
    return errors.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
  });
}

const examples = listFiles()
  .filter((path) => /^src\/client\/.*\.ts$/.test(path))
  .flatMap(examplesIn);

it('each main method has an example that calls it', () => {
  const shown = examples.filter(({ owner, code }) => {
    const [type = '', method = ''] = owner.split('.');
    return code.includes(method === 'constructor' ? `new ${type}` : `.${method}`);
  });
  const main = Object.entries(MAIN_METHODS).flatMap(([type, methods]) => methods.map((method) => `${type}.${method}`));
  expect(shown.map(({ owner }) => owner)).toEqual(expect.arrayContaining(main));
});

it('every example compiles, and a wrong one does not', () => {
  const wrong = { owner: 'wrong', code: "await carts.append('cart-1', [{ type: 'item-added', data: { sku: 7 } }]);" };
  const [ofWrong, ...errors] = compile([wrong, ...examples]);
  expect(ofWrong).toEqual([expect.stringContaining("'number' is not assignable to type 'string'")]);
  expect(examples.flatMap(({ owner }, at) => errors[at]?.map((error) => `${owner}: ${error}`))).toEqual([]);
});

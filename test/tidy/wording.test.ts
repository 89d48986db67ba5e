// Programs read fields, and people read messages. So no code searches a message for our own words.
import ts from 'typescript-6';
import { expect, it } from 'vitest';
import { findAll, productSources } from './sources.ts';

/** The files that may search a message, by the reason why a better sentence cannot break them. */
const READERS = {
  'the text comes from a library, a database or a script': [
    'src/client/connection/connect-failure.ts',
    'src/client/error-from-status.ts',
    'src/grpc/kurrent/write-relay.ts',
    'src/tools/import-export/source/source-calls.ts',
    'src/jobs/projections/sandbox/machine.ts',
    'src/jobs/projections/sandbox/thread-main.ts',
    'src/server/connect-database.ts',
    'src/storage/cql/driver/check-database.ts',
    'src/storage/cql/driver/driver-failure.ts',
    'src/storage/cql/driver/schema.ts',
    'src/storage/files/directory/platform.ts',
    'src/backup/targets/s3-requests.ts',
  ],
  'the search only avoids repeating advice that the server has given': ['src/client/read/search.ts'],
  'the text is a name, and no sentence': ['operator/declared/user-reconciler.ts'],
  'the sought text comes from a field, or from the user': [
    'src/runtime/exit/failure.ts',
    'src/jobs/consumer-groups/parked-page.ts',
    'src/storage/record/corruption.ts',
  ],
};

const SEARCHES = new Set(['includes', 'startsWith', 'endsWith', 'indexOf', 'match', 'search']);
const MESSAGE = /\b(message|warnings?|reason|details|errorMessage\(.*\))$/;

/** Returns the text that the node searches, or compares with a sentence. */
function searchedBy(node: ts.Node): ts.Expression | undefined {
  if (ts.isBinaryExpression(node) && /^[!=]==$/.test(node.operatorToken.getText())) {
    return ts.isStringLiteralLike(node.right) && node.right.text.includes(' ') ? node.left : undefined;
  }
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return undefined;
  const { name, expression } = node.expression;
  if (SEARCHES.has(name.text)) return expression;
  return name.text === 'test' || name.text === 'exec' ? node.arguments[0] : undefined;
}

it('only the listed files search a message; others use a class, a field or a subcode', () => {
  const found = findAll(productSources, (node) => (MESSAGE.test(searchedBy(node)?.getText() ?? '') ? '' : null));
  const readers = new Set(found.map((place) => place.slice(0, place.indexOf(':'))));
  expect([...readers].sort()).toEqual(Object.values(READERS).flat().sort());
});

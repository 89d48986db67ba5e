/**
 * The reference of the limits and of the settings of consumer groups, with their doc comments.
 */
import ts from 'typescript-6';
import { formatSize } from '../../runtime/config/size.ts';
import { GROUP_NUMBERS, GROUP_RANGES } from '../../domain/consumer-group.ts';
import { limits } from '../../domain/limits.ts';
import {
  FLOOD_RESETS,
  FLOOD_RESETS_EACH_MAX,
  RAPID_RESETS_MAX,
  RESETS_PERIOD_MILLIS,
} from '../../grpc/calls/limits/rapid-resets.ts';
import { defined } from '../../lib/assert.ts';
import { readText } from '../checkout.ts';
import { code, page, plain, table } from './markdown.ts';

const INTRODUCTION = `A request beyond a limit fails with \`INVALID_ARGUMENT\`, which names the field. The exception is \`searches\`:
a further search fails with \`OVERLOADED\`. Text is measured in bytes of UTF-8.
The SDK exports these numbers as \`limits\`. A server with less than 1 GiB of
[memory](../operating/production.md#memory) has a lower limit for the size of a request.
It also refuses an append that needs too much of that memory: with 256 MiB, one with more than about 140,000 short tags.`;

/** Returns the doc comments of the properties in a file, by name. */
function commentsIn(path: string): Map<string, string> {
  const comments = new Map<string, string>();
  const visit = (node: ts.Node): void => {
    ts.forEachChild(node, visit);
    if (!ts.isPropertyAssignment(node) && !ts.isPropertySignature(node)) return;
    const text = ts.getTextOfJSDocComment(ts.getJSDocCommentsAndTags(node).find(ts.isJSDoc)?.comment);
    if (text !== undefined) comments.set(node.name.getText(), plain(text));
  };
  visit(ts.createSourceFile(path, readText(path), ts.ScriptTarget.Latest, true));
  return comments;
}

const count = (value: number): string => value.toLocaleString('en-US');

export function limitsPage(): string {
  const notes = commentsIn('src/domain/limits.ts');
  const limitRows = Object.entries(limits).map(([name, value]) => {
    const text = name.includes('Bytes') && value >= 1024 ? formatSize(value) : count(value);
    return [code(name), text, defined(notes.get(name), `the limit ${name} has a doc comment`)];
  });
  const meanings = commentsIn('src/domain/consumer-group.ts');
  const rows = GROUP_NUMBERS.map((name) => {
    const { min, max, standard } = GROUP_RANGES[name];
    const meaning = defined(meanings.get(name), `the setting ${name} has a doc comment`);
    return [code(name), count(standard), `${count(min)} to ${count(max)}`, meaning];
  });
  const settings = table(['setting', 'default', 'range', 'meaning'], rows);
  return page(
    'Limits',
    INTRODUCTION,
    table(['limit', 'value', 'what it limits'], limitRows),
    `The server closes a connection whose client cancels more than ${count(RAPID_RESETS_MAX)} calls within ${RESETS_PERIOD_MILLIS / 1000} s, each as soon as it began.
After ${count(FLOOD_RESETS)} such calls on all connections, the limit is ${FLOOD_RESETS_EACH_MAX} for the rest of that time.
A call that is cancelled after its first response never counts.`,
    '## Consumer groups',
    settings,
  );
}

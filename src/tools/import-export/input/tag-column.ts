/**
 * Turns the values of a plain column into tags like `customer:7`. It does no I/O.
 */
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { rawChildren } from '../../../lib/text/raw-members.ts';
import { EventLineError } from '../event-line.ts';

export class TagColumn {
  readonly column: string;
  /** Whether any row has had a value. */
  isUsed = false;
  readonly #name: string;

  /** `mapping` is `name=column`, or a column that also names the tag. Throws a usage error. */
  constructor(mapping: string) {
    const [, name, column] = /^([^=]+)(?:=(.+))?$/.exec(mapping) ?? [];
    if (name === undefined)
      throw new CommandFailure(`--tag-column ${mapping}: write column or name=column`, EXIT.usage);
    this.#name = name;
    this.column = column ?? name;
  }

  /** Returns a tag for this JSON value, or for each item of an array. Throws EventLineError. */
  tagsOf(raw: string): string[] {
    const items = raw.startsWith('[') ? rawChildren(raw, Infinity).map(([, item]) => item) : [raw];
    if (items.some((item) => /^[[{]/.test(item))) {
      throw new EventLineError(`--tag-column: "${this.column}" must be text, a number, or an array of those`);
    }
    const values = items.filter((item) => item !== 'null' && item !== '""');
    this.isUsed ||= values.length > 0;
    return values.map((item) => `${this.#name}:${item.startsWith('"') ? (JSON.parse(item) as string) : item}`);
  }
}

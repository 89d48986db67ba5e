/**
 * The flags that narrow an erasure to some fields.
 */
import type { Command } from 'commander';
import type { FieldsToErase } from '../../client/index.ts';
import { fieldsNamed } from '../../domain/validate/validate-fields.ts';
import { printable } from '../../lib/text/printable.ts';

export interface FieldFlags {
  readonly field?: readonly string[];
  readonly optionalField?: readonly string[];
}

/** Adds `--field` and `--optional-field`. */
export function addFieldFlags(command: Command): Command {
  const help = 'erase only this field: data.address.street, metadata.ip, or tags.PREFIX; repeatable';
  return command
    .option('--field <name>', help, fieldArgument)
    .option('--optional-field <name>', 'like --field, but accept that no selected event has it', fieldArgument);
}

function fieldArgument(name: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, name];
}

/** Returns the option of the SDK, if a flag is given. Throws INVALID_ARGUMENT. */
export function fieldsOption({ field = [], optionalField = [] }: FieldFlags): { fields?: FieldsToErase } {
  if (field.length + optionalField.length === 0) return {};
  return { fields: { ...fieldsNamed(field, '--field'), optional: fieldsNamed(optionalField, '--optional-field') } };
}

/** Returns what the events lose, in words. */
export function describeLoss({ field = [], optionalField = [] }: FieldFlags): string {
  return printable([...field, ...optionalField].join(', ')) || 'the content';
}

/**
 * The inputs that narrow an erasure to some fields, and the part of the request that they give.
 */
import type { VNode } from 'preact';
import { fieldsNamed } from '../../../domain/validate/validate-fields.ts';
import { parseList } from '../core/format.ts';
import { Field } from '../parts/form.tsx';
import type { Values } from '../parts/form.tsx';

/** The names in the inputs, as the flags of the command. */
export type FieldFlags = Record<'field' | 'optional-field', string[]>;

/** Shows an input for the fields, and one for the optional ones. */
export function FieldNames(): VNode {
  return (
    <div class="columns">
      <Field
        label="Erase only these fields"
        name="fields"
        placeholder="data.name, metadata.ip, tags.customer:"
        hint="Commas separate them. Leave both inputs empty to erase whole events."
      />
      <Field label="Also erase these optional fields" name="optional" hint="No selected event needs to have them." />
    </div>
  );
}

/** Returns null if both inputs are empty. Spaces alone reach the server, which refuses them. */
export function fieldFlags(values: Values): FieldFlags | null {
  if (values('fields') + values('optional') === '') return null;
  return { field: parseList(values('fields')), 'optional-field': parseList(values('optional')) };
}

/** Returns the fields and the reason of a request. Throws if a name has no valid form. */
export function fieldsAndReason(values: Values): object {
  const [flags, reason] = [fieldFlags(values), values('reason')];
  if (flags === null) return { reason };
  const optional = fieldsNamed(flags['optional-field'], 'An optional field');
  return { fields: { ...fieldsNamed(flags.field, 'A field'), optional, reason } };
}

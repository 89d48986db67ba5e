/**
 * Binds the methods of a generated service to the functions that create their calls.
 */
import type { MethodRule } from '../access/method-rules.ts';
import type { CallContext } from './call-context.ts';
import type { Call, MethodShape } from './call.ts';
import type { DirectMethod } from './start-call.ts';
import type { ErrorStatus } from './identified-call.ts';
import type { ServerCall } from './server-call.ts';
import type { CallFactory } from './unary-call.ts';

/**
 * The methods of `service`. Each needs a factory and a rule. `errorStatus`: for services whose
 * clients expect other statuses than ours.
 */
export function bindMethods<Name extends string>(
  service: Readonly<Record<Name, MethodShape>>,
  factories: Readonly<Record<Name, CallFactory>>,
  rules: Readonly<Record<Name, MethodRule>>,
  context: CallContext,
  errorStatus?: ErrorStatus,
): DirectMethod[] {
  return (Object.keys(service) as Name[]).map((key) => {
    const { path, requestStream, responseStream } = service[key];
    const name = path.slice(1);
    const create = (base: Call): ServerCall => {
      const call = factories[key](base, context, name);
      call.rule = rules[key];
      if (errorStatus !== undefined) call.errorStatus = errorStatus;
      return call;
    };
    return { path, requestStream, responseStream, create };
  });
}

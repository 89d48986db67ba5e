/**
 * The errors of persistent subscriptions. Clients compare some of the texts.
 */
import { status as Code } from '@grpc/grpc-js';
import { CompatibleError } from '../../../wire/kurrent/compatible-error.ts';
import type { GroupTarget } from '../../../wire/kurrent/group-target.ts';

function trailersOf({ stream, group }: GroupTarget): Readonly<Record<string, string>> {
  return { 'stream-name': stream, 'group-name': group };
}

/** The stream has a consumer group with this name already. */
export function groupExists(target: GroupTarget): CompatibleError {
  const message = `Subscription group ${target.group} on stream ${target.stream} exists.`;
  return new CompatibleError(Code.ALREADY_EXISTS, message, 'persistent-subscription-exists', trailersOf(target));
}

/** The stream has no consumer group with this name. */
export function groupNotFound(target: GroupTarget): CompatibleError {
  const message = `Subscription group ${target.group} on stream ${target.stream} does not exist.`;
  const exception = 'persistent-subscription-does-not-exist';
  return new CompatibleError(Code.NOT_FOUND, message, exception, trailersOf(target));
}

/** The consumer group has as many consumers as it may have. */
export function tooManySubscribers(target: GroupTarget): CompatibleError {
  const message = `Maximum subscriptions reached for subscription group ${target.group} on stream ${target.stream}.`;
  return new CompatibleError(Code.FAILED_PRECONDITION, message, 'maximum-subscribers-reached', trailersOf(target));
}

/** The server ends a subscription that it has confirmed. The client may connect again. */
export function subscriptionDropped(target: GroupTarget, reason: string): CompatibleError {
  const message = `Subscription group ${target.group} on stream ${target.stream} was dropped: ${reason}`;
  return new CompatibleError(Code.CANCELLED, message, 'persistent-subscription-dropped', trailersOf(target));
}

/** Nothing was done, for this reason. */
export function groupFailed(reason: string): CompatibleError {
  const trailers = { 'stream-name': '', 'group-name': '', reason };
  return new CompatibleError(Code.INTERNAL, reason, 'persistent-subscription-failed', trailers);
}

/**
 * Finds the member that a user names in a command.
 */
import type { ClusterMember } from '../../client/index.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { nameOf } from './catch-up.ts';

/**
 * Returns the member with this name or id. A voter and the learner that replaces it may have the
 * same name: then returns the one that is `preferred`. Throws a CommandFailure when there is none,
 * or when the name does not tell which one is meant.
 */
export function findMember(
  members: readonly ClusterMember[],
  name: string,
  preferred?: (member: ClusterMember) => boolean,
): ClusterMember {
  const named = members.filter((member) => member.name === name || String(member.id) === name);
  const [found, another] = named;
  if (found === undefined) {
    const names = members.map((member) => member.name).join(', ');
    throw new CommandFailure(`there is no member ${name}; the members are ${names}`, EXIT.notFound);
  }
  if (another === undefined) return found;
  if (preferred !== undefined) return named.find(preferred) ?? found;
  const all = named.map((member) => `${nameOf(member)}, a ${member.role}`).join('; ');
  throw new CommandFailure(`several members are called ${name}: ${all}. Give the id instead`, EXIT.usage);
}

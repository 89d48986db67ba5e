/**
 * Answers ListClients. The member asks the others with its caller's credentials, so that the page,
 * and a command behind a single forwarded port, see all of them.
 */
import { worstFirst } from '../../domain/connected-client.ts';
import type { ClientList } from '../../domain/connected-client.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { ClusterStatus } from '../../storage/ports/cluster-admin.ts';
import type { CallFacts } from '../../wire/call-facts.ts';
import { ClusterService, ListClientsResponse } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { CallContext } from '../calls/call-context.ts';
import type { Forwarder } from '../calls/forwarder.ts';

/** A member that gives no answer is named in a warning. */
export async function listClients(
  { members, memberId }: ClusterStatus,
  { context, forwarder }: { readonly context: CallContext; readonly forwarder: Forwarder },
  call: CallFacts,
  signal: AbortSignal,
): Promise<ClientList> {
  const own = context.listClients(members.find(({ id }) => id === memberId)?.name ?? '');
  const others = call.forwarded ? [] : members.filter(({ id }) => id !== memberId);
  const asking = others.map(async ({ name, clientAddress }): Promise<ClientList> => {
    try {
      const answer = await forwarder.ask(clientAddress, ClusterService.listClients.path, call, signal);
      return ListClientsResponse.decode(answer);
    } catch (error) {
      return { clients: [], warnings: [`the clients of member ${name} are missing: ${errorMessage(error)}`] };
    }
  });
  const lists = [own, ...(await Promise.all(asking))];
  return {
    clients: lists.flatMap(({ clients }) => clients).sort(worstFirst),
    warnings: lists.flatMap(({ warnings }) => warnings),
  };
}

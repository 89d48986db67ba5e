/**
 * Trades a pod's Kubernetes token for an access token of Azure Storage, with one request: OAuth's
 * grant of client credentials, with a federated assertion.
 *
 * Invariant: a request waits for each renewal. The SDK would renew in the background, where a
 * failure ends the process.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { json } from 'node:stream/consumers';
import * as z from 'zod';
import { errorMessage } from '../../lib/error-message.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { BackupError } from '../backup-error.ts';
import type { WorkloadIdentity } from './azure-account.ts';
import { agentFor } from './http-proxy.ts';
import type { TargetOptions } from './target.ts';

/** This is shorter than the deadline of the request that needs the token, so the cause is named. */
const ANSWER_MILLIS = 15_000;
/** A token is replaced this long before it expires. */
const MARGIN_SECONDS = 300;
const GRANT = z.object({ access_token: z.string(), expires_in: z.coerce.number() });
const REFUSAL = z.object({ error_description: z.string() });

/**
 * Returns a function that gives a current token. It rejects with PERMISSION_DENIED if the identity
 * is refused, and otherwise with UNAVAILABLE.
 */
export function accessTokens(identity: WorkloadIdentity, options: TargetOptions): () => Promise<string> {
  let token = Promise.resolve('');
  const now = (): number => options.clock.monotonicMillis() / 1000;
  let renewAt = -Infinity;
  const renew = async (): Promise<string> => {
    renewAt = Infinity;
    const grant = await requestGrant(identity, options).finally(() => (renewAt = -Infinity));
    renewAt = now() + grant.expires_in - MARGIN_SECONDS;
    return grant.access_token;
  };
  return () => (now() < renewAt ? token : (token = renew()));
}

async function requestGrant(
  { tokenUrl, clientId, tokenFile }: WorkloadIdentity,
  { clock, signal, environment }: TargetOptions,
): Promise<z.infer<typeof GRANT>> {
  const { agent, through } = agentFor(tokenUrl, environment);
  const failure = (code: BackupError['code'], why: string): BackupError =>
    new BackupError(code, `the workload identity got no token from ${tokenUrl.host}${through}: ${why}`);
  const post = async (limited: AbortSignal): Promise<{ status: number; body: unknown }> => {
    const form = new URLSearchParams({
      grant_type: 'client_credentials',
      scope: 'https://storage.azure.com/.default',
      client_id: clientId,
      client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer',
      // Kubernetes replaces the file before its token expires.
      client_assertion: (await readFile(tokenFile, 'utf8')).trim(),
    });
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const sent = request(tokenUrl, { method: 'POST', headers, agent, signal: limited }).end(String(form));
    const [answer] = (await once(sent, 'response')) as [IncomingMessage];
    sent.on('error', (error) => answer.destroy(error));
    // An error of the parser could quote a token.
    return { status: answer.statusCode ?? 0, body: await json(answer).catch(() => null) };
  };
  const { status, body } = await withDeadline(clock, ANSWER_MILLIS, signal, () => new Error('no answer came'), post)
    .catch((error: unknown) => Promise.reject(failure('UNAVAILABLE', errorMessage(error))))
    .finally(() => agent.destroy());
  const grant = GRANT.safeParse(body).data;
  if (grant !== undefined) return grant;
  // The ids behind the reason would make each failure look like a new one.
  const [reason] = REFUSAL.safeParse(body).data?.error_description.split(/\s*Trace ID:/) ?? [];
  const isRefused = status >= 400 && status < 500 && status !== 408 && status !== 429;
  throw failure(isRefused ? 'PERMISSION_DENIED' : 'UNAVAILABLE', reason ?? `the answer has status ${status}`);
}

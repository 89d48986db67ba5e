/**
 * Finds the endpoint and the credential of an Azure storage account in the environment. Pure.
 *
 * Invariants: the first credential that is set counts, and no other is tried. So nothing asks for
 * the identity of the machine. No message quotes a secret.
 */
import { BackupError } from '../backup-error.ts';
import type { AzureLocation, TargetOptions } from './target.ts';

/** What Azure's webhook gives a pod, so that it can trade its Kubernetes token for one of Azure. */
export interface WorkloadIdentity {
  readonly kind: 'identity';
  readonly tokenUrl: URL;
  readonly clientId: string;
  readonly tokenFile: string;
}

export interface AzureAccount {
  readonly endpoint: URL;
  readonly credential: WorkloadIdentity | { readonly kind: 'key' | 'sas'; readonly secret: string };
  /** Names the credential in messages. */
  readonly source: string;
}

const CONNECTION_STRING = 'AZURE_STORAGE_CONNECTION_STRING';
const KEY = 'AZURE_STORAGE_KEY';
const SAS_TOKEN = 'AZURE_STORAGE_SAS_TOKEN';
const PUBLIC_SUFFIX = 'core.windows.net';

/** Throws INVALID_ARGUMENT for a malformed variable, and PERMISSION_DENIED if none is set. */
export function azureAccount(place: AzureLocation, environment: TargetOptions['environment']): AzureAccount {
  // A Secret that was made from a file often has a line end, and Azure's CLI prints quotes.
  const variable = (name: string): string => (environment[name] ?? '').trim().replace(/^(["'])(.*)\1$/s, '$2');
  if (variable(CONNECTION_STRING) !== '') return fromConnectionString(place, variable(CONNECTION_STRING));
  const endpoint = endpointOf(place.endpoint ?? `https://${place.account}.blob.${PUBLIC_SUFFIX}`, 'the endpoint');
  if (variable(KEY) !== '') return { endpoint, ...keyOf(variable(KEY), KEY) };
  if (variable(SAS_TOKEN) !== '') return { endpoint, ...tokenOf(variable(SAS_TOKEN), SAS_TOKEN) };
  const credential = identityOf(variable);
  if (endpoint.protocol !== 'https:') throw invalid('a workload identity needs an endpoint with https');
  return { endpoint, credential, source: 'the workload identity' };
}

function fromConnectionString({ account, endpoint: chosen }: AzureLocation, text: string): AzureAccount {
  const field = (name: string): string | undefined =>
    new RegExp(`(?:^|;)\\s*${name}\\s*=([^;]*)`, 'i').exec(text)?.[1]?.trim();
  const given = field('BlobEndpoint');
  const named = field('AccountName') ?? /\/\/([a-z\d]+)\.blob\./.exec(given ?? '')?.[1] ?? account;
  if (named !== account) throw invalid(`${CONNECTION_STRING} is for another account than ${account}`);
  const usual = `${field('DefaultEndpointsProtocol') ?? 'https'}://${account}.blob.${field('EndpointSuffix') ?? PUBLIC_SUFFIX}`;
  const endpoint = endpointOf(chosen ?? given ?? usual, 'the endpoint');
  const [key, token] = [field('AccountKey'), field('SharedAccessSignature')];
  if (key !== undefined) return { endpoint, ...keyOf(key, `AccountKey of ${CONNECTION_STRING}`) };
  if (token !== undefined) return { endpoint, ...tokenOf(token, `SharedAccessSignature of ${CONNECTION_STRING}`) };
  throw invalid(`${CONNECTION_STRING} needs the field AccountKey or SharedAccessSignature`);
}

function keyOf(secret: string, source: string): Omit<AzureAccount, 'endpoint'> {
  if (!/^[A-Za-z\d+/]+={0,2}$/.test(secret)) throw invalid(`${source} must be one access key, in base64`);
  return { credential: { kind: 'key', secret }, source };
}

function tokenOf(text: string, source: string): Omit<AzureAccount, 'endpoint'> {
  // Some tools print the signature without escapes, and a query reads a plus as a space.
  const secret = text.replace(/^\?/, '').replaceAll('+', '%2B');
  if (!/^\w+=[^\s;?#]+$/.test(secret) || !new URLSearchParams(secret).has('sig')) {
    throw invalid(`${source} must be only the query of a SAS URL, like sv=…&sig=…`);
  }
  const end = new URLSearchParams(secret).get('se');
  return { credential: { kind: 'sas', secret }, source: end === null ? source : `${source} (valid until ${end})` };
}

function identityOf(variable: (name: string) => string): WorkloadIdentity {
  const tokenFile = variable('AZURE_FEDERATED_TOKEN_FILE');
  if (tokenFile === '') {
    const advice = `set ${CONNECTION_STRING}, ${KEY} or ${SAS_TOKEN}, or use a workload identity`;
    throw new BackupError('PERMISSION_DENIED', `no credentials for Azure were found; ${advice}`);
  }
  const [clientId, tenant] = [variable('AZURE_CLIENT_ID'), variable('AZURE_TENANT_ID')];
  if (clientId === '') {
    throw invalid(
      'AZURE_CLIENT_ID is empty; give the service account the annotation azure.workload.identity/client-id',
    );
  }
  if (!/^\w[\w.-]*$/.test(tenant)) throw invalid('AZURE_TENANT_ID must be the id of a tenant');
  const host = endpointOf(
    variable('AZURE_AUTHORITY_HOST') || 'https://login.microsoftonline.com',
    'AZURE_AUTHORITY_HOST',
  );
  if (host.protocol !== 'https:') throw invalid('AZURE_AUTHORITY_HOST must begin with https://');
  return { kind: 'identity', tokenUrl: new URL(`/${tenant}/oauth2/v2.0/token`, host), clientId, tokenFile };
}

function endpointOf(text: string, what: string): URL {
  const url = /^https?:\/\/[^@?#]+$/i.test(text) ? URL.parse(text) : null;
  if (url === null) throw invalid(`${what} must be like https://host:port, without credentials or a query`);
  return url;
}

function invalid(why: string): BackupError {
  return new BackupError('INVALID_ARGUMENT', why);
}

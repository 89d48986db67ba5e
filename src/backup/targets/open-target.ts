/**
 * Opens the target that a path or a URL names.
 */
import { win32 } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BackupError } from '../backup-error.ts';
import { directoryTarget } from './directory-target.ts';
import type { AzureLocation, BackupTarget, S3Location, TargetOptions, TargetLocation } from './target.ts';

/** Opens a target without sending a request. Rejects with the errors of {@link parseTarget}. */
export async function openTarget(url: string, options: TargetOptions): Promise<BackupTarget> {
  const place = parseTarget(url);
  if (place.kind === 'directory') return directoryTarget(place.path, options);
  // An SDK is loaded only when it is needed, because each takes 32 MiB of memory.
  if (place.kind === 'azure') return (await import('./azure-target.ts')).azureTarget(place, options);
  const { s3Target } = await import('./s3-target.ts');
  return s3Target(place, options);
}

/**
 * Parses a path or URL, without I/O. Throws INVALID_ARGUMENT. The error does not quote the text,
 * which may contain a password.
 */
export function parseTarget(url: string, platform: NodeJS.Platform = process.platform): TargetLocation {
  if (platform === 'win32' && win32.parse(url).root !== '') return { kind: 'directory', path: url };
  if (/^s3:\/\//i.test(url)) return s3Location(url.slice('s3://'.length));
  if (/^azure:\/\//i.test(url)) return azureLocation(url.slice('azure://'.length));
  if (/^file:\/\/\//i.test(url) && !/[?#]|%(?![\da-f]{2})|%2f/i.test(url)) {
    return { kind: 'directory', path: fileURLToPath(url) };
  }
  if (url.trim() !== '' && !/^[^/]*:/.test(url)) return { kind: 'directory', path: url };
  throw invalid(
    'must be a directory, s3://bucket/prefix or azure://account/container/prefix; for other providers, add ?endpoint=https://host',
  );
}

function s3Location(text: string): S3Location {
  const [, bucket = '', path = '', query = ''] = /^([^/?]*)([^?]*)\??(.*)$/s.exec(text) ?? [];
  if (bucket.includes('@')) throw invalid('must not have credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  if (!/^[\w.-]+$/.test(bucket)) {
    throw invalid('must begin with a bucket, as in s3://bucket/prefix; for a host, add ?endpoint=https://host:port');
  }
  const parameters = parametersOf(query, ['endpoint', 'region', 'path-style']);
  const style = parameters.get('path-style');
  if (style !== null && style !== 'true' && style !== 'false') throw invalid('needs true or false for "path-style"');
  const pathStyle = style === null ? null : style === 'true';
  const [endpoint, region] = [parameters.get('endpoint'), parameters.get('region')];
  return { kind: 's3', bucket, prefix: prefixOf(path), endpoint, region, pathStyle };
}

function azureLocation(text: string): AzureLocation {
  const [, account = '', container = '', path = '', query = ''] =
    /^([^/?]*)\/?([^/?]*)([^?]*)\??(.*)$/s.exec(text) ?? [];
  if (/(\b|%26)sig(=|%3d)|AccountKey=/i.test(text)) {
    throw invalid('must not have credentials: set AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_KEY');
  }
  const form = 'must be like azure://account/container/prefix, where the';
  if (!/^[a-z\d]{3,24}$/.test(account)) throw invalid(`${form} account has 3 to 24 lower-case letters or digits`);
  if (!/^[a-z\d][-a-z\d]{1,61}[a-z\d]$/.test(container)) {
    throw invalid(`${form} container has 3 to 63 lower-case letters, digits or inner hyphens`);
  }
  const prefix = prefixOf(path);
  if (/\\|\.\//.test(prefix))
    throw invalid('must have no backslash and no part that ends with a dot, which Azure changes');
  return { kind: 'azure', account, container, prefix, endpoint: parametersOf(query, ['endpoint']).get('endpoint') };
}

function prefixOf(path: string): string {
  const parts = path.split('/').filter((part) => part !== '');
  if (parts.some((part) => /^\.\.?$/.test(part))) throw invalid('must not have "." or ".." in its prefix');
  return parts.map((part) => `${part}/`).join('');
}

function parametersOf(query: string, known: readonly string[]): URLSearchParams {
  const parameters = new URLSearchParams(query);
  for (const [name, value] of parameters) {
    if (!known.includes(name)) throw invalid(`has no parameter "${name}", only ${known.join(', ')}`);
    if (value === '' || parameters.getAll(name).length > 1) throw invalid(`needs one value for "${name}"`);
  }
  const endpoint = parameters.get('endpoint');
  if (endpoint !== null && !(/^https?:\/\/[^@]+$/i.test(endpoint) && URL.canParse(endpoint))) {
    throw invalid('needs an endpoint like https://host:port, without credentials');
  }
  return parameters;
}

function invalid(why: string): BackupError {
  return new BackupError('INVALID_ARGUMENT', `the backup target ${why}`);
}

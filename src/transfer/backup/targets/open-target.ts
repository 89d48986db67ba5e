/**
 * Opens the target that a path or a URL names.
 */
import { win32 } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BackupError } from '../backup-error.ts';
import { directoryTarget } from './directory-target.ts';
import type { BackupTarget, S3Location, TargetOptions, TargetLocation } from './target.ts';

const PARAMETERS = ['endpoint', 'region', 'path-style'];

/** Opens a target without sending a request. Rejects with the errors of {@link parseTarget}. */
export async function openTarget(url: string, options: TargetOptions): Promise<BackupTarget> {
  const place = parseTarget(url);
  if (place.kind === 'directory') return directoryTarget(place.path, options);
  // The AWS SDK is loaded only when it is needed, because it takes 32 MiB of memory.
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
  if (/^file:\/\/\//i.test(url) && !/[?#]|%(?![\da-f]{2})|%2f/i.test(url)) {
    return { kind: 'directory', path: fileURLToPath(url) };
  }
  if (url.trim() !== '' && !/^[^/]*:/.test(url)) return { kind: 'directory', path: url };
  throw invalid('must be a directory or s3://bucket/prefix; for other providers, add ?endpoint=https://host');
}

function s3Location(text: string): S3Location {
  const [, bucket = '', path = '', query = ''] = /^([^/?]*)([^?]*)\??(.*)$/s.exec(text) ?? [];
  if (bucket.includes('@')) throw invalid('must not have credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  if (!/^[\w.-]+$/.test(bucket)) {
    throw invalid('must begin with a bucket, as in s3://bucket/prefix; for a host, add ?endpoint=https://host:port');
  }
  const parts = path.split('/').filter((part) => part !== '');
  if (parts.some((part) => /^\.\.?$/.test(part))) throw invalid('must not have "." or ".." in its prefix');
  const parameters = new URLSearchParams(query);
  for (const [name, value] of parameters) {
    if (!PARAMETERS.includes(name)) throw invalid(`has no parameter "${name}", only ${PARAMETERS.join(', ')}`);
    if (value === '' || parameters.getAll(name).length > 1) throw invalid(`needs one value for "${name}"`);
  }
  const endpoint = parameters.get('endpoint');
  const style = parameters.get('path-style');
  if (endpoint !== null && !(/^https?:\/\/[^@]+$/i.test(endpoint) && URL.canParse(endpoint))) {
    throw invalid('needs an endpoint like https://host:port, without credentials');
  }
  if (style !== null && style !== 'true' && style !== 'false') throw invalid('needs true or false for "path-style"');
  const prefix = parts.map((part) => `${part}/`).join('');
  const pathStyle = style === null ? null : style === 'true';
  return { kind: 's3', bucket, prefix, endpoint, region: parameters.get('region'), pathStyle };
}

function invalid(why: string): BackupError {
  return new BackupError('INVALID_ARGUMENT', `the backup target ${why}`);
}

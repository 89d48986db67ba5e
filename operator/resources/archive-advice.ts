/**
 * Rewrites what the server and the restore say about an archive in the words of the chart's values,
 * which are also the fields of the spec. Users of the operator cannot set flags or variables.
 */
import type { ArchiveLocation } from '../api/backup.ts';

/** The value for each flag. */
const VALUES: Readonly<Record<string, string>> = {
  '--archive-to': 'backup.target',
  '--archive-keep': 'backup.retention',
  '--from': 'bootstrap.fromBackup.target',
  '--to-time': 'bootstrap.fromBackup.time',
  '--lineage': 'bootstrap.fromBackup.lineage',
  '--salvage': 'bootstrap.fromBackup.salvage=true',
};

/**
 * Rewrites the text in the words of the chart's values. `parent` is the field that holds `place`. A
 * command in quotes keeps its flags.
 */
export function withChartValueNames(
  text: string,
  parent: 'backup' | 'bootstrap.fromBackup',
  place: ArchiveLocation,
): string {
  const secret = (field: 'credentialsSecretName' | 'encryptionSecretName'): string =>
    place[field] === undefined ? `a Secret (${parent}.${field})` : `Secret ${place[field]} (${parent}.${field})`;
  return text
    .replace(
      /its key file with --key-file \(servers: [^)]*\)/,
      `the Secret with its key in ${parent}.encryptionSecretName`,
    )
    .replace(/the key file \/etc\/graveyar\/[\w/-]+/g, `the key in ${secret('encryptionSecretName')}`)
    .replace(/(AWS_SECRET_ACCESS_KEY)(, AWS_PROFILE,)?/g, `$1 in ${secret('credentialsSecretName')}`)
    .replace(/AZURE_STORAGE_\w+\b(?!(,| or) AZURE)/g, `$& in ${secret('credentialsSecretName')}`)
    .replace('NODE_EXTRA_CA_CERTS', `${parent}.authoritySecretName`)
    .replace('add ?region= or set AWS_REGION', `set ${parent}.region`)
    .replace(/"graveyar [^"]*"|(?<![\w/-])--[a-z-]+/g, (flag) => VALUES[flag] ?? flag);
}

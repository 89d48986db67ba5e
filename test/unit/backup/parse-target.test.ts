// The targets of backups are read as people write them.
import { describe, expect, it } from 'vitest';
import { parseTarget } from '../../../src/backup/targets/open-target.ts';

describe('a target', () => {
  it.each([
    ['backups/a:b', { kind: 'directory', path: 'backups/a:b' }],
    ['file:///a%20b', { kind: 'directory', path: '/a b' }],
    ['s3://bucket', { bucket: 'bucket', prefix: '', endpoint: null }],
    ['S3://bucket//a b/c/?region=r&path-style=false', { prefix: 'a b/c/', region: 'r', pathStyle: false }],
  ])('%s is understood', (url, place) => {
    expect(parseTarget(url)).toMatchObject(place);
  });

  it.each([
    ['', 'must be a directory'],
    ['gs://bucket', 'must be a directory'],
    ['s3:/bucket', 'must be a directory'],
    ['s3://', 'must begin with a bucket'],
    ['s3://host:9000/bucket', 'add ?endpoint='],
    ['s3://me:secret@bucket', 'must not have credentials'],
    ['s3://bucket/a/../b', '".."'],
    ['s3://bucket?endpont=x', 'no parameter "endpont"'],
    ['s3://bucket?endpoint=host:9000', 'like https://host:port'],
    ['s3://bucket?region=a&region=b', 'one value'],
    ['s3://bucket?path-style=yes', 'true or false'],
  ])('%j is refused', (url, text) => {
    expect(() => parseTarget(url)).toThrow(text);
  });
});

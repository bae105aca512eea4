/** The operations of S3 in botocore 1.45.16, which has all those of the SDK for JavaScript 3.1204.0. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fields } from './door-client.ts';

export const MODEL = readFileSync(join(import.meta.dirname, 'wire/s3-operations.tsv'), 'utf8')
  .trim()
  .split('\n')
  .slice(1)
  .map((row) => {
    const [name = '', line = '', header = '', answeredAs = ''] = row.split('\t');
    const headers: Fields = header === '-' ? {} : { [header]: 'bucket/other' };
    return { name, line, headers, answeredAs: answeredAs === 'itself' ? name : answeredAs };
  });

/** Reads an address `s3://BUCKET/PREFIX`, and the variables from which Amazon's clients take the rest. */
import { BackupProblem } from '../backup-problem.ts';

export type TargetVariables = Readonly<Record<string, string | undefined>>;

export interface S3Place {
  readonly address: string;
  /** The bucket's URL, with a slash at its end. */
  readonly bucketUrl: string;
  /** Empty, or with a slash at its end. */
  readonly prefix: string;
  readonly region: string;
  readonly keyId: string;
  readonly secret: string;
  readonly sessionToken: string | undefined;
  readonly caFile: string | undefined;
}

/** Undefined: the address is a directory. @throws BackupProblem */
export function s3Place(address: string, variables: TargetVariables): S3Place | undefined {
  if (!/^[a-z][a-z\d+.-]*:\/\//i.test(address)) return undefined;
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]{3,63})(?:\/(.*))?$/i.exec(address) ?? [];
  const folders = path.split('/').filter((name) => name !== '');
  if (bucket === undefined || folders.some((name) => /^\.\.?$/.test(name)))
    throw new BackupProblem(`a target is a directory or s3://BUCKET/PREFIX, not ${JSON.stringify(address)}`);
  const first = (...names: string[]) => names.map((name) => variables[name]?.trim()).find((value) => value);
  const keyId = first('AWS_ACCESS_KEY_ID');
  const secret = first('AWS_SECRET_ACCESS_KEY');
  if (keyId === undefined || secret === undefined)
    throw new BackupProblem(`${address} needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`);
  const region = first('AWS_REGION', 'AWS_DEFAULT_REGION') ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw new BackupProblem(`AWS_REGION is no region: ${JSON.stringify(region)}`);
  return {
    address,
    bucketUrl: bucketUrl(bucket, region, first('AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL')),
    prefix: folders.map((name) => `${name}/`).join(''),
    region,
    keyId,
    secret,
    sessionToken: first('AWS_SESSION_TOKEN'),
    caFile: first('AWS_CA_BUNDLE'),
  };
}

function bucketUrl(bucket: string, region: string, endpoint: string | undefined): string {
  if (endpoint === undefined) {
    const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
    // Amazon's certificate does not cover a bucket with a dot in its name.
    return /^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.${host}/` : `https://${host}/${bucket}/`;
  }
  const url = URL.parse(endpoint);
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw new BackupProblem(
      `AWS_ENDPOINT_URL must begin with http:// or https:// (it is ${JSON.stringify(endpoint)})`,
    );
  return `${url.origin}${url.pathname.replace(/\/$/, '')}/${bucket}/`;
}

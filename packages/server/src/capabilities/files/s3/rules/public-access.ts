/** What everybody may read in a bucket, by its policy, its ACLs and the settings that block them. */
import type { BucketFacts, FileAttributes, FilePlace } from '@synod/coordination/files/model/file-values.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { parseXml } from '../../exchange/xml-reader.ts';
import { type PublicAction, type PublicGrant, readBucketPolicy } from './bucket-policy.ts';

export const BLOCK_SWITCHES = [
  'BlockPublicAcls',
  'IgnorePublicAcls',
  'BlockPublicPolicy',
  'RestrictPublicBuckets',
] as const;

/** The value of the attribute `publicAs`. */
export function publicName({ bucket, key }: FilePlace): string {
  return `${bucket}/${key}`;
}

export class PublicAccess {
  private readonly bucket: Pick<BucketFacts, 'name' | 'attributes'>;

  constructor(bucket: Pick<BucketFacts, 'name' | 'attributes'>) {
    this.bucket = bucket;
  }

  get grants(): PublicGrant[] {
    const text = this.bucket.attributes[ATTRIBUTE.policy];
    return text === undefined || this.isOn('RestrictPublicBuckets')
      ? []
      : readBucketPolicy(text, this.bucket.name);
  }

  get hasAcls(): boolean {
    return !this.bucket.attributes[ATTRIBUTE.ownershipControls]?.includes('BucketOwnerEnforced');
  }

  isOn(name: (typeof BLOCK_SWITCHES)[number]): boolean {
    const text = this.bucket.attributes[ATTRIBUTE.publicAccessBlock];
    return text !== undefined && parseXml(text).textOf(name) === 'true';
  }

  byPolicy(action: PublicAction, subject: string): boolean {
    return this.grants.some((grant) => grant.action === action && grant.covers(subject));
  }

  /** The empty key is the bucket. As at AWS, its ACL opens the listing and no object. */
  byAcl(key: string, attributes: FileAttributes): boolean {
    const isGiven = attributes[ATTRIBUTE.publicAs] === publicName({ bucket: this.bucket.name, key });
    return isGiven && this.hasAcls && !this.isOn('IgnorePublicAcls');
  }
}

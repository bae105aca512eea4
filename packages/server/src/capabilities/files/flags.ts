/** The flags of the file store and its two protocols. */

import { type FlagReader, flag } from '../../base/flags/flag-table.ts';
import { booleanOf, countOf, invalid, listOf, optionalUrlsOf } from '../../base/flags/flag-values.ts';
import type { ConfigureContext, Configured } from '../../host/contract/capability.ts';
import type { FileSettings } from './doors/door-config.ts';

export const FILE_FLAGS = {
  'listen-s3-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses to listen on for clients of Amazon S3; empty: none',
  }),
  'listen-webdav-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses to listen on for clients of WebDAV; empty: none',
  }),
  's3-region': flag({
    kind: 'string',
    default: 'us-east-1',
    scope: 'cluster',
    mustMatch: true,
    help: 'the region that S3 clients are told',
  }),
  's3-domains': flag({
    kind: 'string',
    default: 'localhost',
    scope: 'cluster',
    help: 'domains below which a host name is that of a bucket',
  }),
  'files-allow-anonymous': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    mustMatch: true,
    help: 'serve files to other machines although the cluster has no access keys or authentication',
  }),
  'files-reserve-bytes': flag({
    kind: 'size',
    default: '1073741824',
    scope: 'cluster',
    help: 'room that files leave free on the disk, if it is more than --min-free-bytes',
  }),
};

type Values = FlagReader<typeof FILE_FLAGS>;

export function configureFiles(
  values: Values,
  { isEncryptedAtRest }: ConfigureContext,
): Configured<FileSettings> {
  const s3Urls = optionalUrlsOf(values.of('listen-s3-urls'));
  const webdavUrls = optionalUrlsOf(values.of('listen-webdav-urls'));
  const urls = [...s3Urls, ...webdavUrls];
  if (urls.length === 0) return { settings: undefined, urls };
  const region = values.of('s3-region');
  if (!/^[\w-]{1,64}$/.test(region.text)) invalid(region, 'it must be a name such as eu-west-1');
  const domains = listOf(values.of('s3-domains')).map((name) => name.toLowerCase());
  if (!domains.every((name) => /^[\w-]+(\.[\w-]+)*$/.test(name)))
    invalid(
      values.of('s3-domains'),
      'it must list host names without scheme and port, such as s3.example.com',
    );
  const settings = {
    s3Urls,
    webdavUrls,
    region: region.text,
    isEncryptedAtRest,
    domains,
    allowsAnonymous: booleanOf(values.of('files-allow-anonymous')),
    reserveBytes: countOf(values.of('files-reserve-bytes'), 0),
  };
  return { settings, urls };
}

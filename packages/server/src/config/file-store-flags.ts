/** The settings of the file store and its two protocols. */
import { booleanOf, countOf, invalid, listenUrlsOf, listOf, type Values } from './flag-values.ts';
import type { MemberConfig } from './member-config.ts';

/** Empty if the member does not serve files. */
export function fileUrls(values: Values): Record<'urls' | 's3Urls' | 'webdavUrls', readonly string[]> {
  const [s3Urls = [], webdavUrls = []] = [values.of('listen-s3-urls'), values.of('listen-webdav-urls')].map(
    (given) => (given.text === '' ? [] : listenUrlsOf(given)),
  );
  return { urls: [...s3Urls, ...webdavUrls], s3Urls, webdavUrls };
}

/** Adds the settings of files, which repeat some of the member's for the store's thread. */
export function withFileSettings(values: Values, config: MemberConfig): MemberConfig {
  const urls = fileUrls(values);
  if (urls.urls.length === 0) return config;
  const region = values.of('s3-region');
  if (!/^[\w-]{1,64}$/.test(region.text)) invalid(region, 'it must be a name such as eu-west-1');
  const domains = listOf(values.of('s3-domains')).map((name) => name.toLowerCase());
  if (!domains.every((name) => /^[\w-]+(\.[\w-]+)*$/.test(name)))
    invalid(
      values.of('s3-domains'),
      'it must list host names without scheme and port, such as s3.example.com',
    );
  const { connectionsMax, connectionsPerAddressMax } = config;
  const files = {
    ...urls,
    region: region.text,
    domains,
    allowsAnonymous: booleanOf(values.of('files-allow-anonymous')),
    reserveBytes: countOf(values.of('files-reserve-bytes'), 0),
    tls: config.clientTls,
    connections: { connectionsMax, connectionsPerAddressMax },
    passphrases: config.accessKeyPassphrases,
  };
  return { ...config, files };
}

/** The TLS of a member that asks its clients for certificates, and the flags with which a command shows one. */
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import type { ClusterOptions, Ending } from './test-cluster.ts';

export function mutualTls(ending: Ending) {
  const authority = new TestAuthority();
  const folder = new CertificateFolder(ending);
  const authoritiesFile = folder.write('ca.pem', authority.certificate);
  const { certificateFile, keyFile } = folder.issued('client', authority.issue());
  const tls: ClusterOptions['tls'] & {} = {
    own: folder.issued('member', authority.issue()),
    authoritiesFile,
    requiresCertificate: true,
    commonNameIsUser: false,
    checksAddress: false,
    versionMin: 'TLSv1.2',
  };
  const flags = (prefix: string): string[] => [
    `${prefix}cacert=${authoritiesFile}`,
    `${prefix}cert=${certificateFile}`,
    `${prefix}key=${keyFile}`,
  ];
  return { tls, flags };
}

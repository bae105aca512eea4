/** The dashboard, Consul's API and `synod top` on ports that ask for a certificate. */
import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { SETTINGS as CONSUL_SETTINGS } from '../capabilities/consul/consul-client.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { SETTINGS } from './dashboard-client.ts';

for (const commonNameIsUser of [true, false])
  test(`a certificate ${commonNameIsUser ? 'names the user with' : 'names no user without'} --client-cert-auth`, async (t) => {
    const authority = new TestAuthority();
    const folder = new CertificateFolder(t);
    const root = authority.issue({ commonName: 'root' });
    const own = folder.issued('root', root);
    const authoritiesFile = folder.write('ca.pem', authority.certificate);
    const { members } = await TestCluster.started(t, {
      size: 1,
      dashboard: { ...SETTINGS, listenUrls: ['https://127.0.0.1:0'] },
      consul: { ...CONSUL_SETTINGS, listenUrls: ['https://127.0.0.1:0'] },
      tls: {
        own,
        authoritiesFile,
        requiresCertificate: true,
        commonNameIsUser,
        checksAddress: true,
        versionMin: 'TLSv1.2',
      },
    });
    const { clientPorts, protocolPorts } = members[0]!.running!;
    const flags = [
      `--endpoints=https://127.0.0.1:${clientPorts[0]}`,
      `--cacert=${authoritiesFile}`,
      `--cert=${own.certificateFile}`,
      `--key=${own.keyFile}`,
      '--dial-timeout=10m',
      '--command-timeout=1m',
    ];
    const synod = (line: string) => run([...flags, ...line.split(' ')]);
    await synod('user add root:secret');
    await synod('auth enable');
    assert.match((await synod('top --user=root:secret --interval=100ms')).stdout, /m1 +leader .* MiB/);

    const options = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      ca: authority.certificate,
      cert: root.certificate,
      key: root.key,
    };
    const url = `https://127.0.0.1:${protocolPorts['dashboard']![0]}/api/v1/visit`;
    const response = await new Promise<IncomingMessage>((resolve) =>
      request(url, options, resolve).end('{}'),
    );
    assert.match(await text(response), commonNameIsUser ? /"user":"root"/ : /^Sign in/);

    const keyUrl = `https://127.0.0.1:${protocolPorts['consul']![0]}/v1/kv/key`;
    const put = await new Promise<IncomingMessage>((resolve) =>
      request(keyUrl, { ...options, method: 'PUT' }, resolve).end('value'),
    );
    assert.equal(put.statusCode, commonNameIsUser ? 200 : 403, await text(put));
  });

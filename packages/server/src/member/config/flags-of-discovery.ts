/** The flags of `synod start` with which founding members find each other. */

import { flag } from '../../base/flags/flag-table.ts';

export const FLAGS_OF_DISCOVERY = {
  'discovery-srv': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'find the founding members in the SRV records of this domain',
  }),
  'discovery-srv-name': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'suffix of the SRV service name, if a domain has several clusters',
  }),
  'discovery-token': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'the cluster’s name at the discovery service',
  }),
  'discovery-endpoints': flag({
    kind: 'list',
    scope: 'reserved',
    help: 'the discovery service: a cluster with etcd’s API, where the founding members find each other',
  }),
  'discovery-dial-timeout': flag({
    kind: 'duration',
    default: '2s',
    scope: 'reserved',
    help: 'how long to wait for a connection to the service',
  }),
  'discovery-request-timeout': flag({
    kind: 'duration',
    default: '5s',
    scope: 'reserved',
    help: 'how long to wait for an answer from the service',
  }),
  'discovery-keepalive-time': flag({
    kind: 'duration',
    default: '2s',
    scope: 'reserved',
    help: 'how often to ping the service; less than 10s counts as 10s',
  }),
  'discovery-keepalive-timeout': flag({
    kind: 'duration',
    default: '6s',
    scope: 'reserved',
    help: 'how long to wait for the answer to a ping',
  }),
  'discovery-insecure-transport': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'reserved',
    help: 'no TLS for endpoints without a scheme',
  }),
  'discovery-insecure-skip-tls-verify': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'reserved',
    help: 'accept any certificate of the service',
  }),
  'discovery-cert': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'client certificate for the service (PEM file)',
  }),
  'discovery-key': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'private key of discovery-cert (PEM file)',
  }),
  'discovery-cacert': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'CA certificates to trust for the service (PEM file)',
  }),
  'discovery-user': flag({ kind: 'string', scope: 'reserved', help: 'user name at the service' }),
  'discovery-password': flag({ kind: 'string', scope: 'reserved', help: 'password of discovery-user' }),
};

/** Protocols besides etcd's that the members of `synod dev` serve if `--with` names them. */
import { devDatabaseUrl } from '../postgres/dev-password.ts';

export interface DevProtocol {
  /** Added to the member's port for etcd's clients. */
  readonly portOffset: number;
  /** The flag of `synod start` for its addresses. */
  readonly flag: string;
  /** A command to try it with. */
  readonly tryIt: (endpoints: readonly string[], dataDirectory: string) => string;
}

export const DEV_PROTOCOLS = {
  consul: {
    portOffset: 3,
    flag: 'listen-consul-urls',
    tryIt: ([endpoint]) => `curl -X PUT -d hello http://${endpoint}/v1/kv/greeting`,
  },
  postgres: {
    portOffset: 6,
    flag: 'listen-postgres-urls',
    tryIt: ([endpoint], dataDirectory) => `psql ${devDatabaseUrl(endpoint!, dataDirectory)}`,
  },
  queues: {
    portOffset: 7,
    flag: 'listen-sqs-urls',
    tryIt: ([endpoint]) => `curl -d 'Action=CreateQueue&QueueName=mail' http://${endpoint}`,
  },
  s3: {
    portOffset: 8,
    flag: 'listen-s3-urls',
    tryIt: ([endpoint]) => `curl -X PUT http://${endpoint}/photos`,
  },
  webdav: {
    portOffset: 9,
    flag: 'listen-webdav-urls',
    tryIt: ([endpoint]) => `curl -X MKCOL http://${endpoint}/team`,
  },
  zookeeper: {
    portOffset: 2,
    flag: 'listen-zookeeper-urls',
    tryIt: (endpoints) => `zkCli.sh -server ${endpoints.join(',')}`,
  },
} as const satisfies Readonly<Record<string, DevProtocol>>;

export type DevProtocolName = keyof typeof DEV_PROTOCOLS;

/** What `--with` takes. `files` stands for both of their protocols. */
export type DevChoice = DevProtocolName | 'files';

export const DEV_CHOICES: readonly string[] = [...Object.keys(DEV_PROTOCOLS), 'files'].sort();

export function chosenProtocols(choices: readonly DevChoice[]): DevProtocolName[] {
  return [
    ...new Set(
      choices.flatMap((choice): DevProtocolName[] => (choice === 'files' ? ['s3', 'webdav'] : [choice])),
    ),
  ];
}

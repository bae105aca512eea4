/** The real clients. Each script stores $WORD in the prefix, table or bucket $SPACE, and prints what the cluster gives back. */
import { join } from 'node:path';

export interface Client {
  readonly script: string;
  /** Some of AWS's clients ignore their endpoint, so these run where there is only loopback. */
  readonly isOfAws?: true;
  /** What it says without TLS, with only the authority, and outside its user's rights. */
  readonly plain: RegExp;
  readonly anonymous: RegExp;
  readonly forbidden: RegExp;
}

const NODE = 'node ../lib/node-clients.mjs';
const PYTHON = `python3 '${join(import.meta.dirname, 'python-clients.py')}'`;
const CURL = `curl -sSf \${SYNOD_CACERT:+--cacert "$SYNOD_CACERT"}`;
const KEYS = {
  plain: /it speaks TLS|reading server preface/,
  anonymous: /user name is empty/,
  forbidden: /permission denied/,
};
const ROWS = { plain: /needs TLS/, anonymous: /password/, forbidden: /permission denied for table/ };
const WEB = { plain: /Empty reply|reset by peer/, anonymous: /error: 401/, forbidden: /error: 403/ };
const AWS = {
  isOfAws: true,
  plain: /ConnectionClosedError|socket hang up|ECONNRESET/,
  anonymous: /AccessDenied|InvalidSecurity/,
  forbidden: /AccessDenied|AuthorizationError/,
} as const;
const putAndGet = (command: string): string =>
  `${command} put $SPACE/$WORD $WORD >/dev/null; ${command} get $SPACE/$WORD`;

export const CLIENTS: Readonly<Record<string, Client>> = {
  synod: { ...KEYS, script: putAndGet('synod') },
  etcdctl: { ...KEYS, script: putAndGet('etcdctl') },
  'connect()': { ...KEYS, script: `${NODE} connect` },
  psql: { ...ROWS, script: `psql -w -c "insert into $SPACE values ('$WORD') returning word"` },
  pg: { ...ROWS, script: `${NODE} pg` },
  consul: {
    script: putAndGet('consul kv'),
    plain: /EOF|reset by peer/,
    anonymous: /code: 403/,
    forbidden: /code: 403/,
  },
  kazoo: {
    script: `${PYTHON} kazoo`,
    plain: /Connection dropped/,
    anonymous: /RequireSaslError/,
    forbidden: /NoAuthError/,
  },
  'curl for WebDAV': {
    ...WEB,
    script: `dav() { ${CURL} \${SYNOD_PASSWORD:+-u $SYNOD_USER:$SYNOD_PASSWORD} $WEBDAV_URL/$SPACE/$WORD "$@"; }
      dav -X PUT -d $WORD >/dev/null; dav`,
  },
  // It only reads, so it prints the word if it finds the key that was put there for it.
  'curl for the dashboard': {
    ...WEB,
    script: `call() { ${CURL} \${WEBDAV_URL%:*}:2384/api/v1/$1 -H "synod-token: $token" --json "$2"; }
      [ -z "$SYNOD_PASSWORD" ] || token=$(call signIn '{"name":"'$SYNOD_USER'","password":"'$SYNOD_PASSWORD'"}' | cut -d'"' -f4)
      call key '{"key":"'$SPACE'/greeting","revision":0}' | sed s/hello/$WORD/`,
  },
  ...Object.fromEntries(
    ['s3', 'sqs', 'sns'].flatMap((service) => [
      [`boto3 for ${service}`, { ...AWS, script: `${PYTHON} ${service}` }],
      [`AWS SDK for ${service}`, { ...AWS, script: `${NODE} ${service}` }],
    ]),
  ),
};

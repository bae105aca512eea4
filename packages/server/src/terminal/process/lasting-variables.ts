/** Which variables of its shell a member or an agent depends on, so that its unit can have them too. */
import { MEMBER_RUNTIME } from './runtime-settings.ts';

/** By name. Null stands for a secret, which is never noted. */
export type LastingVariables = Readonly<Record<string, string | null>>;

/** Those that begin with ETCD_ are noted as flags. */
const PLAIN = new RegExp(
  `^(${[
    'PATH|HOME|TMPDIR|LD_(LIBRARY_PATH|PRELOAD)',
    'TZ|TZDIR|LANG|LC_(ALL|COLLATE|CTYPE|MESSAGES|MONETARY|NUMERIC|TIME)|LOCPATH|LOCALE_ARCHIVE|ICU_DATA',
    'NODE_(OPTIONS|EXTRA_CA_CERTS|USE_\\w+|COMPILE_CACHE)|UV_\\w+|MALLOC_\\w+',
    'SSL_CERT_(FILE|DIR)|OPENSSL_(CONF|MODULES)',
    '(HTTPS?|NO)_PROXY|(https?|no)_proxy',
    'AWS_(PROFILE|(DEFAULT_)?REGION|ENDPOINT_URL\\w*|CA_BUNDLE|ROLE_\\w+|EC2_\\w+|\\w+_FILE)',
  ].join('|')})$`,
);
const SECRET = /^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|CONTAINER_\w+)$/;
/** Such a path does not outlast a reboot. A sourced credentials file names merged CAs there. */
const OF_THIS_BOOT = /^\/(tmp|run)\//;

/** Also takes what an earlier call gave. */
export function lastingVariables(
  environment: Readonly<Record<string, string | null | undefined>>,
): LastingVariables {
  const lasting: Record<string, string | null> = {};
  // A sourced credentials file leads AWS's clients to the cluster, which must not get its own backups.
  const isOfClient = environment['SYNOD_PASSWORD'] === (environment['AWS_SECRET_ACCESS_KEY'] ?? '');
  for (const [name, text] of Object.entries(environment)) {
    if (text === undefined || text === '' || text === MEMBER_RUNTIME.environment[name]) continue;
    if (/^TMPDIR$|_(CERTS|CERT_FILE|BUNDLE)$/.test(name) && OF_THIS_BOOT.test(text ?? '')) continue;
    if (isOfClient && name.startsWith('AWS_')) continue;
    const hasPassword = /_(PROXY|URL)/i.test(name) && text?.includes('@');
    if (PLAIN.test(name)) lasting[name] = hasPassword ? null : text;
    else if (SECRET.test(name)) lasting[name] = null;
  }
  return lasting;
}

/**
 * The lines of a credentials file that keep what programs trusted before it was sourced (MC20). Each variable for CAs names a single
 * file, so the shell merges the former file with the cluster's. The lines suit dash, bash and zsh, also with `set -euC`.
 */

/** Comes before the variables. */
export const NOTE_FORMER_TRUST = `synod_node=\${NODE_EXTRA_CA_CERTS-} synod_aws=\${AWS_CA_BUNDLE-}`;

/** Of Debian and Alpine, of Red Hat, and of SUSE. On macOS, SSL_CERT_FILE would hide the keychain. */
const SYSTEM_FILES =
  '/etc/ssl/certs/ca-certificates.crt /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem /etc/ssl/ca-bundle.pem';

/**
 * The merged file must stay when the credentials file goes, and be readable when a program leaves root. Its name comes from its
 * content, so that sourcing again adds no file. The sticky bit keeps systemd from deleting it as old.
 */
const MERGE = `synod_trust() {
  [ -r "$2" ] && [ -r "$SYNOD_CACERT" ] && [ "$2" != "$SYNOD_CACERT" ] || return 0
  synod_dir=\${TMPDIR:-/tmp}/synod-trust-$(id -u)
  if mkdir -p -m 755 "$synod_dir" && [ -O "$synod_dir" ] && [ ! -L "$synod_dir" ] && synod_new=$(TMPDIR=$synod_dir mktemp) &&
    awk '/-+BEGIN .*CERT/ { pem = ""; sub(/^[^-]*/, "") } { pem = pem $0 ORS } /^-+END .*CERT/ && !seen[pem]++ { printf "%s", pem }' "$SYNOD_CACERT" "$2" >|"$synod_new" &&
    synod_file=$synod_dir/$(cksum <"$synod_new" | tr ' ' -).pem && chmod 644 "$synod_new" && mv -f "$synod_new" "$synod_file"
  then chmod +t "$synod_file" 2>/dev/null || :; export "$1=$synod_file"
  else echo "Warning: $1 cannot have both the cluster's CA and $2. That needs awk, and a TMPDIR in which this user can own synod-trust-$(id -u)." >&2
  fi
}`;

/** @param hasAws whether the file sets AWS_CA_BUNDLE. Other clients of S3 and SQS read SSL_CERT_FILE. */
export function keepFormerTrust(hasAws: boolean): string {
  const ofAws = `for synod_system in "\${SSL_CERT_FILE-}" ${SYSTEM_FILES} ''; do [ ! -r "$synod_system" ] || break; done
synod_trust SSL_CERT_FILE "$synod_system"
synod_trust AWS_CA_BUNDLE "\${synod_aws:-\${REQUESTS_CA_BUNDLE:-\${synod_system:-/etc/ssl/cert.pem}}}"
`;
  return `# Programs go on trusting the CAs that they trusted before.
${MERGE}
synod_trust NODE_EXTRA_CA_CERTS "$synod_node"
${hasAws ? ofAws : ''}unset synod_node synod_aws synod_system synod_dir synod_new synod_file
`;
}

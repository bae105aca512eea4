/** Hides passwords in messages, and more in a report for strangers: there, a text is hidden unless its field is known to be harmless. */

/** A password may have an unescaped `@` or `/`. So it reaches to the last `@` before a blank or the next URL. */
const AFTER_USER = /(:\/\/[^\s:/]{0,256}:)(?:(?!:\/\/)\S){0,65536}@/g;
const IN_QUERY = /([?&](?:\w*password|token)=)[^\s&"']+/gi;
/** As in `host=db password=secret` or `password='a secret'`. */
const IN_CONNECTION_STRING = /((?<![\w?&-])(?:ssl|pg)?password=)(?:'+(?:[^'\\]|\\.){0,65536}'*|[^\s"']+)/gi;

const HIDDEN = '(hidden)';
const TEXT_LENGTH_MAX = 2_000;
const DEPTH_MAX = 8;
/** Nothing within these fields is shown, not even the names of further fields. */
const SECRET_FIELD = /pass(word|phrase)|secret|credential|digest|^users?$|^token$|^variables$/i;
/** Messages put keys, names and pieces of input between quotes. A message may be cut within them. */
const QUOTED = /"(?:[^"\\]|\\.)*"?|(?<!\w)'[^']*'?|“[^”]*”?/gs;
/** A URL's user may be a token, and its query a signature. */
const URL_USER = /(:\/\/)(?:(?!:\/\/)\S)*@/g;
const URL_QUERY = /(:\/\/[^\s?]*\?)\S+/g;

export function disclosedText(text: string): string {
  // First the URLs, because a cut could remove the `@` that marks a password.
  return withoutPasswords(text)
    .replace(URL_USER, '$1***@')
    .slice(0, TEXT_LENGTH_MAX)
    .replace(URL_QUERY, '$1***')
    .replace(QUOTED, '"…"');
}

/**
 * A copy for JSON. Numbers and booleans stay.
 * @param publicFields matches the fields whose texts are shown.
 */
export function disclosed(value: unknown, publicFields: RegExp, field = '', depth = 0): unknown {
  if (value === undefined || value === null || typeof value === 'boolean') return value;
  if (SECRET_FIELD.test(field) || depth > DEPTH_MAX) return HIDDEN;
  if (typeof value === 'number' || typeof value === 'bigint')
    return Number.isFinite(value) ? value : `${value}`;
  if (typeof value === 'string') return publicFields.test(field) ? disclosedText(value) : HIDDEN;
  if (Array.isArray(value)) return value.map((item) => disclosed(item, publicFields, field, depth + 1));
  if (Object.getPrototypeOf(value) !== Object.prototype) return HIDDEN;
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name, disclosed(inner, publicFields, name, depth + 1)]),
  );
}

/** Hides the passwords in the URLs and connection strings of a message. Such a URL may be malformed, which is often what the message is about. */
export function withoutPasswords(text: string): string {
  return text.replace(AFTER_USER, '$1***@').replace(IN_QUERY, '$1***').replace(IN_CONNECTION_STRING, '$1***');
}

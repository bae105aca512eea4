/** Hides passwords in PostgreSQL's log. A statement that has one may be malformed, so it is not parsed, but cut where a password could begin. */

const MANAGES_LOGINS = /\b(create|alter)\s+(role|user|group|subscription|server)\b/i;
/** A name such as `password_hash` or `password_changed_at` stands for no password. */
const NAMES_PASSWORD = /passw(or)?d(?!_?(hash|digest|salt)|\w{0,64}_at\b| authentication)/i;
const SELECTED_COLUMN = /passw(or)?d\w{0,64}[")]*(,|\s+(as|from)\b)/gi;
const CALLS_CRYPT = /\bcrypt\s*\(/i;
const IN_URL = /:\/\/[^\s:/]{0,256}:(?!\d+\/)\S{0,256}@/;
const WRITES_ROWS = /\b(insert\s+into|update\s|copy\s)/i;
/** The beginning of a string, of a dollar quote, of a row's values, or of a password in a connection string. */
const VALUE = /(?:\b(?:E|U&))?'|\$(?:[^\s\d$][^\s$]*)?\$|(?<=row contains |\)=)\(|(?<=password=)(?!\$\d)/i;
/** In a statement about logins, the password may lack its quotes by mistake. */
const AFTER_KEYWORD = /(?<=\b(password|identified)\s)/i;
/** These messages repeat a piece of the input between double quotes. */
const ECHO = /(at or near |invalid [^"\n]{0,80}|missing "=" after |translate host name )".*"/is;
export const HIDDEN = '***';

/**
 * @param parts of one report: its message, DETAIL, CONTEXT, STATEMENT and so on, each from its label on. The message may repeat a
 * password that only the statement shows to be one.
 * @returns the same array, unless the report may have a password
 */
export function withoutSqlPasswords(parts: readonly string[]): readonly string[] {
  if (!parts.some(mayHavePassword)) return parts;
  return parts.map((part) => {
    const text = cutAt(VALUE, part.replace(ECHO, `$1"${HIDDEN}"`));
    return MANAGES_LOGINS.test(text) ? cutAt(AFTER_KEYWORD, text) : text;
  });
}

function mayHavePassword(text: string): boolean {
  if ([MANAGES_LOGINS, CALLS_CRYPT, IN_URL].some((pattern) => pattern.test(text))) return true;
  return NAMES_PASSWORD.test(WRITES_ROWS.test(text) ? text : text.replace(SELECTED_COLUMN, ''));
}

function cutAt(pattern: RegExp, text: string): string {
  const at = text.search(pattern);
  return at < 0 ? text : text.slice(0, at) + HIDDEN;
}

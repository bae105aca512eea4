/** Hides the passwords in the URLs of a message. Such a URL may be malformed, which is often what the message is about. */

/** A password may have an unescaped `@` or `/`. So it reaches to the last `@` before a blank or the next URL. */
const AFTER_USER = /(:\/\/[^\s:/]{0,256}:)(?:(?!:\/\/)\S)*@/g;
const IN_QUERY = /([?&](?:\w*password|token)=)[^\s&"']+/gi;

export function withoutPasswords(text: string): string {
  return text.replace(AFTER_USER, '$1***@').replace(IN_QUERY, '$1***');
}

/** Keys as `synod files` prints them. */

/** Keys come from other users, and must not control the terminal. */
export function keyText(key: string): string {
  return key.replace(/\p{Cc}/gu, (sign) => `\\x${sign.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

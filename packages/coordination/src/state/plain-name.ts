/** How the names of nodes, services and checks are compared. */

/** Upper and lower case count as equal in names. Only ASCII, so that the rule never changes with a platform. */
export function plain(name: string): string {
  if (!/[A-Z]/.test(name)) return name;
  return name.replace(/[A-Z]/g, (letter) => String.fromCharCode(letter.charCodeAt(0) + 32));
}

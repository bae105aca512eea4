/** Parses the JSON of a request. Megabytes of tiny values would stall the member, so they are counted first. */

const VALUES_MAX = 10_000;
/** A shorter text is parsed quickly whatever it holds. */
const UNCOUNTED_LENGTH_MAX = 64 * 1024;

export const JSON_INPUT_RULE = `The input must be a JSON object with at most ${VALUES_MAX} values.`;

/** Undefined: the text breaks JSON_INPUT_RULE. */
export function parseJsonInput(text: string): Record<string, unknown> | undefined {
  const parsed = objectOrFault(text);
  return typeof parsed === 'string' ? undefined : parsed;
}

/** As `parseJsonInput`, but also for a list. */
export function parseJsonValue(text: string): unknown {
  const parsed = valueOrFault(text);
  return typeof parsed === 'string' ? undefined : parsed;
}

/** For a document that people write, such as a policy. Throws what `refusal` makes of the reason. */
export function parseJsonDocument(text: string, refusal: (reason: string) => Error): Record<string, unknown> {
  const parsed = objectOrFault(withoutByteOrderMark(text));
  if (typeof parsed === 'string') throw refusal(`Must be a JSON object: ${parsed}`);
  return parsed;
}

export function withoutByteOrderMark(text: string): string {
  return text.replace(/^\ufeff/, '');
}

function objectOrFault(text: string): Record<string, unknown> | string {
  return /^\s*\{/.test(text) ? valueOrFault(text) : 'it does not begin with {';
}

function valueOrFault(text: string): Record<string, unknown> | string {
  if (text.length > UNCOUNTED_LENGTH_MAX && hasTooManyValues(text))
    return `it has more than ${VALUES_MAX} values`;
  try {
    return JSON.parse(text);
  } catch (error) {
    // The message quotes the text, which may have characters that XML or a terminal cannot show.
    return (error as SyntaxError).message.replace(/[^ -~]/g, '?');
  }
}

function hasTooManyValues(json: string): boolean {
  let values = 0;
  for (let at = 0; at < json.length && values <= VALUES_MAX; at++) {
    const sign = json[at];
    if (sign === '"') at = endOfText(json, at);
    else if (sign === ',' || sign === '[' || sign === '{') values++;
  }
  return values > VALUES_MAX;
}

/** The next quote behind an even number of backslashes, or else the end. */
function endOfText(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at >= 0; at = json.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (json[at - 1 - backslashes] === '\\') backslashes++;
    if (backslashes % 2 === 0) return at;
  }
  return json.length;
}

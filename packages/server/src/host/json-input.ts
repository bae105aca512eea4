/** Parses the JSON of a request. Megabytes of tiny values would stall the member, so they are counted first. */

const VALUES_MAX = 10_000;
/** A shorter text is parsed quickly whatever it holds. */
const UNCOUNTED_LENGTH_MAX = 64 * 1024;

export const JSON_INPUT_RULE = `The input must be a JSON object with at most ${VALUES_MAX} values.`;

/** Undefined: the text breaks JSON_INPUT_RULE. */
export function parseJsonInput(text: string): Record<string, unknown> | undefined {
  if (!/^\s*\{/.test(text) || (text.length > UNCOUNTED_LENGTH_MAX && hasTooManyValues(text)))
    return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function hasTooManyValues(json: string): boolean {
  let values = 0;
  let isInText = false;
  for (let at = 0; at < json.length && values <= VALUES_MAX; at++) {
    const sign = json[at];
    if (sign === '\\') at++;
    else if (sign === '"') isInText = !isInText;
    else if (!isInText && (sign === ',' || sign === '[' || sign === '{')) values++;
  }
  return values > VALUES_MAX;
}

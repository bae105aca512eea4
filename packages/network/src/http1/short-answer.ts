/** Reads a short answer from a server that is not yet trusted. */
import { once } from 'node:events';
import type { ClientRequest, IncomingMessage } from 'node:http';

/** Stops reading when the text is longer than `lengthMax`. */
export async function shortAnswerTo(
  request: ClientRequest,
  lengthMax: number,
): Promise<{ readonly status: number | undefined; readonly text: string }> {
  // The response reports a later error too.
  request.on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let text = '';
  for await (const chunk of response) {
    text += chunk;
    if (text.length > lengthMax) break;
  }
  return { status: response.statusCode, text };
}

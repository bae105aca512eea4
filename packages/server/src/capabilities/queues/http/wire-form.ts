/** What the JSON form and the XML form of SQS, and the forms of SNS and STS, have in common. */
import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { SqsError } from '../model/sqs-error.ts';

export interface WireForm {
  /** As signatures name it. */
  readonly service: 'sqs' | 'sns' | 'sts';
  readonly contentType: string;
  /** The action is one that exists. @throws SqsError */
  read(request: IncomingMessage, body: Buffer): { readonly action: string; readonly input: object };
  writeAnswer(action: string, output: object | undefined, requestId: string): string;
  writeError(error: SqsError, requestId: string): string;
}

/** Refuses invalid bytes, because replacing them would change a message. */
export function textOfBody(body: Buffer): string {
  if (!isUtf8(body)) throw new SqsError('InvalidParameterValue', 'The body of the request must be UTF-8.');
  return body.toString();
}

/** The fields of the query and of the body. */
export function formOf({ url = '/' }: IncomingMessage, body: Buffer): string {
  return `${url.replace(/^[^?]*\??/, '')}&${textOfBody(body)}`;
}

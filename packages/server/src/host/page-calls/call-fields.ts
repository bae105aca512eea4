/** The JSON object of a request. Every field is checked when it is read. */

import type { IncomingMessage } from 'node:http';
import { type Key, key } from '@synod/coordination';
import type { Work } from '../../base/admission/work.ts';
import { receiveWholeBody } from '../http/whole-body.ts';
import { PageRefusal, refusalFor } from './page-refusal.ts';

export class CallFields {
  private readonly fields: Readonly<Record<string, unknown>>;

  private constructor(fields: Readonly<Record<string, unknown>>) {
    this.fields = fields;
  }

  static async read(request: IncomingMessage, work: Work, bytesMax: number): Promise<CallFields> {
    const body = await receiveWholeBody(request, work, {
      bytesMax,
      errorOf: ({ kind, message }) =>
        kind === 'tooLarge'
          ? refusalFor('requestTooLarge')
          : new PageRefusal(503, `The request failed: ${message}.`),
    });
    try {
      return new CallFields(JSON.parse(body.toString()) ?? {});
    } catch {
      throw new PageRefusal(400, 'The request must be a JSON object.');
    }
  }

  has(name: string): boolean {
    return this.fields[name] !== undefined;
  }

  text(name: string): string {
    const value = this.fields[name];
    if (typeof value !== 'string') throw new PageRefusal(400, `The field ${name} must be a string.`);
    return value;
  }

  bytes(name: string): string {
    const value = this.text(name);
    if (/[\u0100-\uffff]/.test(value))
      throw new PageRefusal(400, `The field ${name} must have one character for each byte.`);
    return value;
  }

  key(): Key {
    const value = this.bytes('key');
    if (value === '') throw new PageRefusal(400, 'The key must not be empty.');
    return key(value);
  }

  count(name: string): number {
    const value = this.fields[name];
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0)
      throw new PageRefusal(400, `The field ${name} must be a whole number, 0 or more.`);
    return value;
  }
}

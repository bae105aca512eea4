/** The body of an upload from an HTML form: its fields, and then its file as a stream. */
import { Busboy, type BusboyInstance } from '@fastify/busboy';
import type { DoorExchange } from '../../exchange/door-exchange.ts';
import { FORM_FIELDS_BYTES_MAX, FORM_REST_BYTES_MAX } from './limits.ts';
import { S3Error } from './s3-error.ts';

export class FormBody {
  /** Those before the file, by their names in lower case. */
  readonly fields = new Map<string, string>();
  /** Without a folder. Undefined: the file has not begun. */
  filename: string | undefined;
  private readonly source: AsyncGenerator<Buffer>;
  private readonly parser: BusboyInstance;
  /** Of the file, from the last chunk. */
  private readonly pieces: Buffer[] = [];
  private fieldBytes = 0;
  private restBytes = 0;
  private failure: S3Error | undefined;
  private resume: () => void = () => {};

  constructor(exchange: DoorExchange) {
    this.source = exchange.body();
    try {
      this.parser = new Busboy({
        headers: { 'content-type': exchange.header('content-type') ?? '' },
        isPartAFile: (name) => name?.toLowerCase() === 'file',
      });
    } catch {
      throw malformedForm('its Content-Type has no boundary. Let the browser or the library set that header');
    }
    const broken = (): void => this.fail(malformedForm('it is not complete multipart/form-data'));
    this.parser.on('error', broken);
    this.parser.on('field', (name, value) => this.addField(name?.toLowerCase() ?? '', value));
    this.parser.on('file', (_, file, filename) => {
      if (this.filename !== undefined)
        this.fail(new S3Error('InvalidArgument', 'A form uploads exactly one file.'));
      this.filename = filename ?? '';
      file.on('error', broken).on('data', (piece: Buffer) => {
        this.restBytes -= piece.length;
        this.pieces.push(piece);
      });
    });
  }

  async readFields(): Promise<void> {
    while (this.filename === undefined)
      if (!(await this.feed()) && this.filename === undefined)
        throw new S3Error('InvalidArgument', 'A form needs a field named file, after all others.');
  }

  /** Throws instead of ending if the form is not whole. */
  async *file(): AsyncGenerator<Buffer> {
    do yield* this.pieces.splice(0);
    while (await this.feed());
    yield* this.pieces.splice(0);
  }

  /** Leaves the rest of the body to the server. */
  async close(): Promise<void> {
    await this.source.return(undefined);
  }

  /** @returns false if the body has ended */
  private async feed(): Promise<boolean> {
    const { done, value } = await this.source.next();
    if (this.restBytes > FORM_REST_BYTES_MAX) throw tooManyFields();
    this.restBytes += value?.length ?? 0;
    if (this.failure === undefined)
      await new Promise<void>((resolve) => {
        this.resume = resolve;
        if (done) this.parser.once('finish', resolve).end();
        else this.parser.write(value, () => resolve());
      });
    if (this.failure !== undefined) throw this.failure;
    return !done;
  }

  private addField(name: string, value: string): void {
    if (this.filename !== undefined) return;
    this.fieldBytes += Buffer.byteLength(name + value);
    if (this.fieldBytes > FORM_FIELDS_BYTES_MAX) this.fail(tooManyFields());
    else if (this.fields.has(name))
      this.fail(new S3Error('InvalidArgument', `The form has the field ${name} twice.`));
    else this.fields.set(name, value);
  }

  private fail(error: S3Error): void {
    this.failure ??= error;
    this.resume();
  }
}

function malformedForm(reason: string): S3Error {
  return new S3Error('MalformedPOSTRequest', `The form cannot be read: ${reason}.`);
}

function tooManyFields(): S3Error {
  return new S3Error(
    'MaxPostPreDataLengthExceededError',
    `The fields of a form have at most ${FORM_FIELDS_BYTES_MAX} bytes. The upload belongs in the field named file.`,
  );
}

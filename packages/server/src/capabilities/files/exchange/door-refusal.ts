/** A refusal from the code that both doors share. Each door has its own status and form for it. */

export type DoorRefusalCode =
  | 'denied'
  | 'malformedXml'
  | 'xmlTooLarge'
  | 'busy'
  | 'incompleteBody'
  | 'badRange'
  | 'preconditionFailed';

export class DoorRefusal extends Error {
  readonly code: DoorRefusalCode;

  constructor(code: DoorRefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}

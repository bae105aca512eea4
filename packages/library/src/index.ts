/** `synod-consensus` and `synod/consensus`: `replicate()`, and the errors that its members throw. */
export {
  ClosedError,
  ExhaustedError,
  InvalidError,
  OutcomeUnknownError,
  SynodError,
  type SynodErrorCode,
  TimeoutError,
} from '@synod/sdk/errors.ts';
export {
  type AskByType,
  type BatchCallByType,
  batchByType,
  byType,
  type CallByType,
  type InputByType,
  type SubmitByType,
} from './by-type.ts';
export * from './replicate.ts';

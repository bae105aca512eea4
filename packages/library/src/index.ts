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
export * from './replicate.ts';

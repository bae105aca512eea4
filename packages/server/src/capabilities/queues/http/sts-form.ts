/** The protocol of Amazon STS, which is that of SNS with another namespace. */
import { STS_ACTION, STS_NAMESPACE } from '../../../services/access-keys/caller-identity.ts';
import { answersIn } from './sns-form.ts';
import type { WireForm } from './wire-form.ts';

export const STS_FORM: WireForm = {
  service: 'sts',
  read: () => ({ action: STS_ACTION, input: {} }),
  ...answersIn(STS_NAMESPACE),
};

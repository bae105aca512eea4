/** What a client is told that asks for server-side encryption without the operator's declaration. */

export const ENCRYPTION_ADVICE =
  'Synod leaves encryption to the volumes. If those of all members are encrypted, run `synod config set encrypted-at-rest true`, or start the members with --encrypted-at-rest.';

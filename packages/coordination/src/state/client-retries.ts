/**
 * How long a call is remembered, so that its repetition has no second effect. With their default settings, the last
 * attempt of AWS's SDKs arrives at most this long after the first:
 *
 *   boto3, legacy mode     5 attempts, 60 s to connect and 60 s to read    555 s
 *   .NET, legacy mode      5 attempts of 100 s                             about 410 s
 *   boto3, standard mode   3 attempts, 60 s to connect and 60 s to read    about 305 s
 *   Java 2                 4 attempts, 2 s to connect and 30 s to read     about 100 s
 *
 * The window is as long as a signature is valid. `apply` reads it, so a change needs a new cluster version.
 */
export const CLIENT_RETRIES_MS = 15 * 60 * 1000;

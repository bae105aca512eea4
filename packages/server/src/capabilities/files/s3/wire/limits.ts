/** The limits of S3 requests. Those with an error code in their comment are the limits of AWS. */

/** One PUT or part: `EntityTooLarge` */
export const BODY_BYTES_MAX = 5 * 1024 ** 3;
/** Names and values of all `x-amz-meta-` headers: `MetadataTooLarge` */
export const METADATA_BYTES_MAX = 2_048;
/** All stored headers: `MetadataTooLarge` */
export const STORED_HEADER_BYTES_MAX = 8_192;
/** `InvalidTag` */
export const OBJECT_TAGS_MAX = 10;
export const BUCKET_TAGS_MAX = 50;
export const TAG_KEY_LENGTH_MAX = 128;
export const TAG_VALUE_LENGTH_MAX = 256;

/** A line between the chunks of a body, and the number of trailers. A body with more is malformed. */
export const CHUNK_LINE_BYTES_MAX = 1_024;
export const TRAILER_LINES_MAX = 16;

/** A bucket's policy: `MaxMessageLengthExceeded` */
export const POLICY_BYTES_MAX = 20 * 1024;
/** The fields of a form before its file: `MaxPostPreDataLengthExceededError` */
export const FORM_FIELDS_BYTES_MAX = 20 * 1024;
/** All of a form that is not its file. Parts after the file are ignored. */
export const FORM_REST_BYTES_MAX = 1024 * 1024;

/** Of a request for STS. Amazon's largest one has an assertion of 100,000 characters. */
export const STS_FORM_BYTES_MAX = 128 * 1024;

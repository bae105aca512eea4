/** A page whose form sends a file from the browser straight to the bucket. */
import { S3Client } from '@aws-sdk/client-s3';
import { createPresignedPost } from '@aws-sdk/s3-presigned-post';
import { BUCKET, S3 } from './settings.ts';

const FILE_BYTES_MAX = 10_000_000;
const s3 = new S3Client(S3);

const escaped = (text: string): string => text.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

/** After the upload, the browser goes to `returnUrl`. */
export async function uploadPage(orderId: string, returnUrl: string): Promise<string> {
  const { url, fields } = await createPresignedPost(s3, {
    Bucket: BUCKET,
    Key: `${orderId}/\${filename}`,
    Fields: { success_action_redirect: returnUrl },
    Conditions: [['content-length-range', 1, FILE_BYTES_MAX]],
  });
  const hidden = Object.entries(fields).map(
    ([name, value]) => `<input type="hidden" name="${escaped(name)}" value="${escaped(value)}">`,
  );
  return `<!doctype html>
<title>Attach a file</title>
<form action="${escaped(url)}" method="post" enctype="multipart/form-data">
${hidden.join('\n')}
<label>A file for order ${escaped(orderId)} <input type="file" name="file" required></label>
<button>Upload</button>
</form>
`;
}

/** Creates the tables, the bucket, and the rule that sends the bucket's events to a queue. It is safe to repeat. */
import { CreateBucketCommand, PutBucketNotificationConfigurationCommand, S3Client } from '@aws-sdk/client-s3';
import { connect } from 'synod';
import { Database } from './database.ts';
import { BUCKET, DATABASE_URL, S3, SYNOD } from './settings.ts';

const synod = await connect(SYNOD);
// The first use creates the queue. The rule below needs it.
await synod.queue('uploads').counts();
await synod.close();

await new Database(DATABASE_URL).createTables(AbortSignal.timeout(SYNOD.waitMs));

const s3 = new S3Client(S3);
await s3.send(new CreateBucketCommand({ Bucket: BUCKET })).catch((error: Error) => {
  if (error.name !== 'BucketAlreadyOwnedByYou') throw error;
});
await s3.send(
  new PutBucketNotificationConfigurationCommand({
    Bucket: BUCKET,
    NotificationConfiguration: {
      QueueConfigurations: [
        // With the prefix `shop/`, the cluster calls the queue `shop--uploads`.
        { QueueArn: 'arn:aws:sqs:us-east-1:000000000000:shop--uploads', Events: ['s3:ObjectCreated:*'] },
      ],
    },
  }),
);
console.log('The shop is set up.');

/** `node-clients.mjs CLIENT`: see clients.ts. For `connect`, it runs as a copy beside the installed package. */
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
if (process.env.DOTENV) require('dotenv').config({ path: process.env.DOTENV, quiet: true });
const { SPACE, WORD, DATABASE_URL, AWS_SECRET_ACCESS_KEY } = process.env;
// Without a key the SDK would send nothing, and the server would not be tested.
const aws = AWS_SECRET_ACCESS_KEY
  ? {}
  : { credentials: { accessKeyId: '', secretAccessKey: '' }, signer: { sign: async (request) => request } };

const insertWith = async (sql) =>
  (await sql`insert into ${sql(SPACE)} values (${WORD}) returning word`)[0].word;

const CLIENTS = {
  async connect() {
    const { connect } = await import('synod');
    const { SYNOD_PASSWORD, SYNOD_ENDPOINTS: endpoints, SYNOD_CACERT: ca } = process.env;
    // It reads the variables only if all of them are set.
    const synod = await (SYNOD_PASSWORD ? connect() : connect({ endpoints, ...(ca && { tls: { ca } }) }));
    await synod.put(`${SPACE}/${WORD}`, WORD);
    return (await synod.get(`${SPACE}/${WORD}`)).value;
  },
  async pg() {
    const client = new (require('pg').Client)(DATABASE_URL);
    await client.connect();
    return (await client.query(`insert into ${SPACE} values ($1) returning word`, [WORD])).rows[0].word;
  },
  postgres: () => insertWith(require('postgres').default(DATABASE_URL)),
  postgres3: () => insertWith(require('postgres3')(DATABASE_URL)),
  async s3() {
    const s3 = new (require('@aws-sdk/client-s3').S3)(aws);
    await s3.putObject({ Bucket: SPACE, Key: WORD, Body: WORD });
    return (await s3.getObject({ Bucket: SPACE, Key: WORD })).Body.transformToString();
  },
  async sqs() {
    const sqs = new (require('@aws-sdk/client-sqs').SQS)(aws);
    const { QueueUrl } = await sqs.createQueue({ QueueName: `${SPACE}--${WORD}` });
    await sqs.sendMessage({ QueueUrl, MessageBody: WORD });
    return (await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 10 })).Messages[0].Body;
  },
  async sns() {
    const sns = new (require('@aws-sdk/client-sns').SNS)(aws);
    const { TopicArn } = await sns.createTopic({ Name: `${SPACE}--${WORD}` });
    await sns.publish({ TopicArn, Message: WORD });
    return TopicArn;
  },
};

try {
  console.log(await CLIENTS[process.argv[2]]());
  process.exit(0);
} catch (error) {
  console.error(String(error));
  process.exit(1);
}

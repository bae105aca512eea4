/** The settings, from the environment. The default addresses are those of `synod dev`. */
const { env } = process;

function required(name: string): string {
  const value = env[name];
  if (!value) throw new Error(`${name} is not set. README.md shows how to set it.`);
  return value;
}

export const PORT = Number(env['PORT'] ?? 8080);
export const DATABASE_URL = required('DATABASE_URL');
export const REPORT_PATTERN = env['REPORT_PATTERN'] ?? '* * * * *';
/** The time between SIGTERM and SIGKILL. */
export const GRACE_MS = Number(env['GRACE_MS'] ?? 30_000);

export const SYNOD = {
  endpoints: env['SYNOD_ENDPOINTS'] ?? '127.0.0.1:2379,127.0.0.1:2389,127.0.0.1:2399',
  ...(env['SYNOD_PASSWORD'] && { user: { name: 'shop', password: env['SYNOD_PASSWORD'] } }),
  prefix: 'shop/',
  waitMs: 60_000,
};

export const BUCKET = 'shop';
export const S3 = {
  endpoint: env['S3_ENDPOINT'] ?? 'http://127.0.0.1:2387',
  region: 'us-east-1',
  forcePathStyle: true,
  credentials: {
    accessKeyId: required('AWS_ACCESS_KEY_ID'),
    secretAccessKey: required('AWS_SECRET_ACCESS_KEY'),
  },
};

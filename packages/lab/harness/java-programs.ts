/** Runs ZooKeeper, programs that use it, and other programs for Java. Maven downloads each of them at its first use. */
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE } from './paths.ts';

export const ZOOKEEPER_RELEASE = '3.9.5';
const ZOOKEEPER = `org.apache.zookeeper:zookeeper:${ZOOKEEPER_RELEASE}`;

/** The first artifact names the folder in the cache. */
const ARTIFACTS = {
  zookeeper: [
    ZOOKEEPER,
    'commons-cli:commons-cli:1.5.0',
    'io.dropwizard.metrics:metrics-core:4.1.12.1',
    'org.xerial.snappy:snappy-java:1.1.10.5',
  ],
  curator: ['org.apache.curator:curator-recipes:5.9.0', ZOOKEEPER],
  awsSdk: ['software.amazon.awssdk:sqs:2.59.7'],
  drivers: [
    'org.postgresql:postgresql:42.7.15',
    'software.amazon.awssdk:sqs:2.59.7',
    'software.amazon.awssdk:s3:2.59.7',
  ],
  elasticMq: ['org.elasticmq:elasticmq-server_2.13:1.7.1'],
  kafka: ['org.apache.kafka:kafka_2.13:3.9.1'],
} as const;

export type JavaLibrary = keyof typeof ARTIFACTS;

/** For programs that run for seconds: little memory, and little work for the compiler. */
export const SMALL_JVM: readonly string[] = ['-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

export class JavaProgram {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves with the exit code. */
  readonly ended: Promise<number | null>;
  /** Both streams so far, in the order in which the program wrote them. */
  output = '';

  constructor(library: JavaLibrary, words: readonly string[]) {
    const java = ['java', '-cp', join(installJavaLibrary(library), '*'), ...words];
    this.child = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', ...java]);
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
    });
    const kill = (): void => void this.kill();
    process.once('exit', kill);
    this.ended = new Promise<number | null>((resolve) => this.child.once('close', resolve)).finally(() =>
      process.off('exit', kill),
    );
  }

  /** Rejects if the program ends without having written the text. */
  untilOutput(text: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const look = (): void => {
        if (this.output.includes(text)) resolve();
      };
      look();
      this.child.stdout.on('data', look);
      void this.ended.then(() => reject(new Error(`Java ended before "${text}":\n${this.output}`)));
    });
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
  }
}

/** Returns the folder with the library and all that it needs. It has no backend for logs, so programs write only their results. */
export function installJavaLibrary(library: JavaLibrary): string {
  const artifacts = ARTIFACTS[library];
  const directory = join(CACHE, 'java', artifacts[0].replaceAll(':', '-'));
  const jars = join(directory, 'jars');
  if (existsSync(jars)) return jars;
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'pom.xml'), projectOf(artifacts));
  const copy = ['dependency:copy-dependencies', '-DoutputDirectory=new', '-DexcludeGroupIds=ch.qos.logback'];
  const { error, status, stdout } = spawnSync('mvn', ['-B', '-q', ...copy], {
    cwd: directory,
    encoding: 'utf8',
  });
  if (error !== undefined)
    throw new Error(
      `Maven did not start (${error.message}). Install it: apt-get install maven default-jdk-headless`,
    );
  if (status !== 0) throw new Error(`Maven could not download ${artifacts[0]}:\n${stdout}`);
  renameSync(join(directory, 'new'), jars);
  return jars;
}

function projectOf(artifacts: readonly string[]): string {
  const coordinates = (artifact: string): string =>
    artifact.replace(
      /(.*):(.*):(.*)/,
      '<groupId>$1</groupId><artifactId>$2</artifactId><version>$3</version>',
    );
  return `<project><modelVersion>4.0.0</modelVersion>${coordinates('synod:interop:1')}<dependencies>
${artifacts.map((artifact) => `<dependency>${coordinates(artifact)}</dependency>`).join('\n')}
</dependencies></project>`;
}

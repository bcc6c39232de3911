import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { findFreePorts } from './free-ports.ts';
import { ProcessUnderTest } from './process-under-test.ts';
import { HopelessError, waitUntil } from './wait-until.ts';

const host = '127.0.0.1';
const accessKey = 'tester';
const secretKey = 'only-for-tests';
/** Takes files without a signature. */
const probeBucket = 'probe';
const services = ['master', 'volume', 'filer', 's3'] as const;

/** SeaweedFS as an S3 server for tests, with one bucket. It listens on loopback only, and reports to nobody. */
export class S3Server implements AsyncDisposable {
  /** Tells how to get the program. */
  static readonly advice = 'weed of SeaweedFS is not on the PATH; conda-forge has it as seaweedfs';
  readonly bucket = 'backups';
  /** The variables by which a client reaches the server. */
  readonly variables: Readonly<Record<string, string>>;
  readonly #program: string;
  readonly #directory: string;
  /** For each service, the port of HTTP and then that of gRPC. */
  readonly #ports: readonly number[];
  #process: ProcessUnderTest | undefined;

  private constructor(program: string, directory: string, ports: readonly number[]) {
    this.#program = program;
    this.#directory = directory;
    this.#ports = ports;
    this.variables = {
      AWS_ENDPOINT_URL_S3: this.#urlOf('s3'),
      AWS_REGION: 'us-east-1',
      AWS_ACCESS_KEY_ID: accessKey,
      AWS_SECRET_ACCESS_KEY: secretKey,
      AWS_SESSION_TOKEN: '',
    };
  }

  /** The program `weed` in one of the folders of a search path, such as `PATH`. */
  static find(searchPath = ''): string | undefined {
    const candidates = searchPath
      .split(delimiter)
      .filter((folder) => folder !== '')
      .map((folder) => join(folder, 'weed'));
    return candidates.find((path) => existsSync(path));
  }

  /** Starts a server that keeps its data in a directory, and resolves when it takes files. */
  static async start(program: string, directory: string): Promise<S3Server> {
    await mkdir(directory, { recursive: true });
    const identities = [
      { name: accessKey, credentials: [{ accessKey, secretKey }], actions: ['Admin', 'Read', 'Write', 'List'] },
      { name: 'anonymous', actions: [`Write:${probeBucket}`] },
    ];
    await writeFile(join(directory, 's3.json'), JSON.stringify({ identities }));
    const server = new S3Server(program, directory, await findFreePorts(2 * services.length));
    try {
      await server.restart();
    } catch (error) {
      await server.kill();
      throw error;
    }
    return server;
  }

  /** Stops the server or lets it go on, as `SIGSTOP` and `SIGCONT` do. */
  signal(signal: NodeJS.Signals): void {
    this.#process?.signal(signal);
  }

  /** Starts the server after `kill`, with the same data and at the same address. */
  async restart(): Promise<void> {
    const logPath = join(this.#directory, 'weed.log');
    const options = { command: this.#program, cwd: this.#directory, environment: { HOME: this.#directory }, logPath };
    const child = new ProcessUnderTest('the S3 server', this.#arguments(), options);
    this.#process = child;
    const isReady = async (): Promise<boolean> => {
      if (child.hasEnded)
        throw new HopelessError(`${child.describeState()}:\n${(await readFile(logPath, 'utf8')).slice(-4_000)}`);
      // The filer makes the bucket with its first file.
      for (const bucket of [this.bucket, probeBucket]) {
        if (!(await takes(`${this.#urlOf('filer')}/buckets/${bucket}/probe`))) return false;
      }
      // For some seconds after its start the server holds back what comes through S3.
      return takes(`${this.#urlOf('s3')}/${probeBucket}/probe`);
    };
    await waitUntil('the S3 server', isReady, 120_000);
  }

  /** Ends the server with SIGKILL. */
  async kill(): Promise<void> {
    await this.#process?.stop('SIGKILL');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  #urlOf(service: (typeof services)[number]): string {
    return `http://${host}:${this.#ports[2 * services.indexOf(service)]}`;
  }

  #arguments(): string[] {
    const ports = services.flatMap((service, at) => [
      `-${service}.port=${this.#ports[2 * at]}`,
      `-${service}.port.grpc=${this.#ports[2 * at + 1]}`,
    ]);
    return [
      'server',
      `-dir=${this.#directory}`,
      `-ip=${host}`,
      `-ip.bind=${host}`,
      '-master.telemetry=false',
      '-master.peers=none',
      '-master.volumeSizeLimitMB=4096',
      '-volume.max=64',
      '-volume.minFreeSpace=0',
      '-filer',
      '-filer.localSocket=filer.sock',
      '-s3',
      '-s3.config=s3.json',
      '-s3.localSocket=s3.sock',
      '-s3.port.iceberg=0',
      ...ports,
    ];
  }
}

async function takes(url: string): Promise<boolean> {
  const response = await fetch(url, { method: 'PUT', body: 'probe' });
  await response.arrayBuffer();
  return response.ok;
}

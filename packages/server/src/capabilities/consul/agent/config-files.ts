/** Reads services, checks and the node's description from Consul's configuration files. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDirectory } from '@synod/network/files/durable-files.ts';
import { firstForeignLine, textOfFile } from '@synod/network/files/file-text.ts';
import { refuse } from '../../../base/flags/config-problem.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { plainName } from '../calls/json.ts';
import { type HclBlock, type HclEntry, type HclValue, ProblemInLine, parseConfig } from './config-syntax.ts';
import { checkRegistration, type HostRegistration, keyOf, serviceRegistrations } from './registrations.ts';

export interface AgentFiles {
  readonly registrations: HostRegistration[];
  name?: string;
  address?: string;
  readonly meta: Record<string, string>;
  /** Settings without effect, each with its place. */
  readonly ignored: string[];
}

/** Turns what is written into the JSON of the HTTP API, whose readers check the rest. */
type Reader = (value: HclValue, line: number) => unknown;

const isBlock = (value: HclValue): value is HclBlock =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const listed = (value: HclValue): readonly HclValue[] => (Array.isArray(value) ? value : [value]);
const text = (value: HclValue): unknown => (typeof value === 'object' ? value : String(value));
const texts: Reader = (value) => listed(value).map(text);
/** Templates often put quotes around numbers and booleans. */
const literal: Reader = (value) =>
  typeof value === 'string' && /^(0|[1-9]\d*|true|false)$/.test(value) ? JSON.parse(value) : value;
const mapOf =
  (read: Reader): Reader =>
  (value, line) =>
    Object.fromEntries(entriesOf(value, line).map((entry) => [entry.name, read(entry.value, entry.line)]));
const each = (names: string, read: Reader) =>
  names.split(' ').map((name) => [plainName(name), read] as const);

const CHECK_FIELDS = new Map([
  ...each(
    'id check_id name notes service_id token status interval timeout ttl deregister_critical_service_after',
    text,
  ),
  ...each(
    'http method body tcp udp grpc h2ping tls_server_name alias_node alias_service docker_container_id shell os_service',
    text,
  ),
  ...each(
    'disable_redirects tcp_use_tls grpc_use_tls h2ping_use_tls tls_skip_verify output_max_size',
    literal,
  ),
  ...each('success_before_passing failures_before_warning failures_before_critical', literal),
  ...each('args script_args', texts),
  ...each('header', mapOf(texts)),
]);
const SERVICE_FIELDS = new Map([
  ...each('id name kind address socket_path token namespace partition', text),
  ...each('port enable_tag_override', literal),
  ...each('tags', texts),
  ...each('meta locality', mapOf(text)),
  ...each('weights', mapOf(literal)),
  ...each('tagged_addresses', mapOf(mapOf(literal))),
  ...each('ports', (value, line) => listed(value).map((port) => mapOf(literal)(port, line))),
]);
const CHECKS = /^checks?$/i;
const MESH = /^(connect|proxy)$/i;

/** `paths`: files, and directories with files that end in .json or .hcl. @throws ConfigFailure */
export function readAgentFiles(paths: readonly string[], allowsScripts: boolean): AgentFiles {
  const found: AgentFiles = { registrations: [], meta: {}, ignored: [] };
  for (const file of new Set(paths.flatMap((path) => inFile(path, () => filesAt(path)))))
    inFile(file, () => {
      const bytes = readFileSync(file);
      const content = textOfFile(bytes);
      if (content === undefined)
        throw new ProblemInLine(firstForeignLine(bytes), 'this is not Unicode: save the file as UTF-8');
      if (content.trim() === '') found.ignored.push(`the empty file ${file}`);
      const reader = new FileReader(found, file, allowsScripts);
      for (const entry of entriesOf(parseConfig(content), 1)) reader.take(entry);
    });
  for (const [first, second] of Map.groupBy(found.registrations, keyOf).values())
    if (second !== undefined)
      refuse(
        `${second.origin}: the ${second.kind} "${second.id}" is also defined at ${first!.origin}: give each its own id`,
      );
  return found;
}

/** Leaves out hidden files, such as the locks of editors. */
function filesAt(path: string): readonly string[] {
  if (!isDirectory(path)) return [join(path)];
  const names = readdirSync(path).filter((name) => /^[^.].*\.(json|hcl)$/i.test(name));
  return names
    .sort()
    .map((name) => join(path, name))
    .filter((file) => !isDirectory(file));
}

class FileReader {
  private readonly found: AgentFiles;
  private readonly file: string;
  private readonly scriptRefusal: string | undefined;

  constructor(found: AgentFiles, file: string, allowsScripts: boolean) {
    this.found = found;
    this.file = file;
    this.scriptRefusal = allowsScripts ? undefined : 'to enable, start it with --enable-local-script-checks';
  }

  take(entry: HclEntry): void {
    const { found } = this;
    const { value, line } = entry;
    const name = plainName(entry.name);
    // An address may be a template of go-sockaddr, which only Consul evaluates.
    const isPlainText = typeof value === 'string' && /^[^{]+$/.test(value);
    if (/^services?$/.test(name))
      found.registrations.push(...blocksOf(value, line).flatMap((block) => this.service(block)));
    else if (CHECKS.test(name))
      found.registrations.push(...blocksOf(value, line).map((block) => this.check(block)));
    else if (name === 'nodemeta') Object.assign(found.meta, mapOf(text)(value, line));
    else if (name === 'nodename' && isPlainText) found.name = value;
    else if (name === 'advertiseaddr' && isPlainText) found.address = value;
    else if (name === 'name')
      throw new ProblemInLine(line, 'a definition must be inside "service" or "check"');
    else this.ignore(entry);
  }

  private service(block: HclBlock): readonly HostRegistration[] {
    const own: HclEntry[] = [];
    const checks: HclBlock[] = [];
    for (const entry of entriesOf(block, block.line))
      if (CHECKS.test(entry.name)) checks.push(...blocksOf(entry.value, entry.line));
      else if (MESH.test(entry.name)) this.ignore(entry);
      else own.push(entry);
    // By themselves first, so that an error names the line of the check.
    for (const check of checks) this.check(check, 'unnamed');
    const definition = {
      ...fieldsOf(own, SERVICE_FIELDS),
      checks: checks.map((check) => fieldsOf(check.entries, CHECK_FIELDS)),
    };
    const origin = `${this.file}:${block.line}`;
    return inLine(block.line, () => serviceRegistrations(definition, this.scriptRefusal)).map((one) => ({
      ...one,
      origin,
    }));
  }

  private check({ entries, line }: HclBlock, defaultName?: string): HostRegistration {
    const fields = fieldsOf(entries, CHECK_FIELDS);
    const name = fields['name'] || fields['id'] || defaultName;
    return {
      ...inLine(line, () => checkRegistration({ ...fields, name }, this.scriptRefusal)),
      origin: `${this.file}:${line}`,
    };
  }

  private ignore({ name, line }: HclEntry): void {
    this.found.ignored.push(`${name} (${this.file}:${line})`);
  }
}

/** An unknown field is an error, because a service with a misspelt check would count as healthy. */
function fieldsOf(
  entries: readonly HclEntry[],
  readers: ReadonlyMap<string, Reader>,
): Record<string, unknown> {
  const given = Map.groupBy(
    entries.filter(({ value }) => value !== null),
    ({ name }) => plainName(name),
  );
  return Object.fromEntries(
    [...given].map(([field, all]) => {
      const { name, value, line } = all.at(-1)!;
      const read = readers.get(field);
      if (read === undefined)
        throw new ProblemInLine(
          line,
          `unknown field "${name}": ${field === 'script' ? 'use args, a list of words' : 'correct or remove it'}`,
        );
      if (all.length === 1) return [field, read(value, line)];
      if (!isBlock(value)) throw new ProblemInLine(line, `"${name}" is given twice: remove one`);
      return [
        field,
        read(
          all.map((entry) => entry.value),
          line,
        ),
      ];
    }),
  );
}

/** Without empty ones, which generators write for "none". */
function blocksOf(value: HclValue, line: number): readonly HclBlock[] {
  const blocks = listed(value);
  if (!blocks.every(isBlock)) throw new ProblemInLine(line, 'expected { … }, or a list of them');
  return blocks.filter(({ entries }) => entries.length > 0);
}

function entriesOf(value: HclValue, line: number): readonly HclEntry[] {
  return blocksOf(value, line).flatMap(({ entries }) => entries.filter((entry) => entry.value !== null));
}

function inLine<Result>(line: number, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw error instanceof ConsulError
      ? new ProblemInLine(line, error.message.replace('Request decode failed: ', ''))
      : error;
  }
}

function inFile<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    if (error instanceof ProblemInLine) refuse(`${path}:${error.line}: ${error.message}`);
    refuse(`cannot read ${path}: ${(error as Error).message}`);
  }
}

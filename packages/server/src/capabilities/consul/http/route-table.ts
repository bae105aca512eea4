/** Finds the route of a request by method and path. */
import { ConsulError } from '../calls/consul-error.ts';
import type { ConsulRoute } from '../calls/route.ts';

export interface FoundRoute {
  readonly route: ConsulRoute;
  readonly parameters: Readonly<Record<string, string>>;
}

interface PathRoutes {
  readonly parts: readonly string[];
  readonly methods: Map<string, ConsulRoute>;
}

export class RouteTable {
  /** By the fixed parts before the first parameter, which begin at the root. */
  private readonly byStart = new Map<string, PathRoutes[]>();
  /** The longest of those starts. A key may have thousands of parts, and looking up each of its beginnings would take seconds. */
  private startLengthMax = 0;

  constructor(routes: readonly ConsulRoute[]) {
    for (const route of routes) this.add(route);
  }

  /**
   * `path`: as it was sent, because a key may contain an encoded slash.
   * @throws ConsulError if there is no such path, or not with this method
   */
  find(method: string, path: string): FoundRoute {
    const { methods, parameters } = this.at(path);
    const route = methods.get(method);
    if (route !== undefined) return { route, parameters };
    throw new ConsulError(405, `method ${method} not allowed`, {
      allow: ['OPTIONS', ...methods.keys()].join(','),
    });
  }

  /** @throws ConsulError if there is no such path */
  methodsAt(path: string): readonly string[] {
    return [...this.at(path).methods.keys()];
  }

  private at(path: string): Pick<PathRoutes, 'methods'> & Pick<FoundRoute, 'parameters'> {
    const parts = path.split('/');
    const firstEnd =
      path.length > this.startLengthMax ? path.lastIndexOf('/', this.startLengthMax) : path.length;
    for (let end = firstEnd; end > 0; end = path.lastIndexOf('/', end - 1)) {
      const candidates = this.byStart.get(path.slice(0, end));
      for (const { parts: wanted, methods } of candidates ?? []) {
        const parameters = match(wanted, parts);
        if (parameters !== undefined) return { methods, parameters };
      }
    }
    throw new ConsulError(404, 'Invalid URL path: not a recognized HTTP API endpoint\n');
  }

  private add(route: ConsulRoute): void {
    const parts = route.path.split('/');
    const fixed = parts.findIndex((part) => /^[:*]/.test(part));
    const start = parts.slice(0, fixed < 0 ? parts.length : fixed).join('/');
    const candidates = this.byStart.get(start) ?? [];
    this.byStart.set(start, candidates);
    this.startLengthMax = Math.max(this.startLengthMax, start.length);
    const known = candidates.find(({ parts: other }) => other.join('/') === route.path);
    const found = known ?? { parts, methods: new Map() };
    if (known === undefined) candidates.push(found);
    if (found.methods.has(route.method)) throw new Error(`two routes for ${route.method} ${route.path}`);
    found.methods.set(route.method, route);
  }
}

function match(wanted: readonly string[], parts: readonly string[]): Record<string, string> | undefined {
  const parameters: Record<string, string> = {};
  for (const [index, part] of wanted.entries()) {
    if (part.startsWith('*')) {
      parameters[part.slice(1)] = decoded(parts.slice(index).join('/'));
      return parameters;
    }
    const given = parts[index];
    if (given === undefined) return undefined;
    if (part.startsWith(':')) parameters[part.slice(1)] = decoded(given);
    else if (part !== given) return undefined;
  }
  return parts.length === wanted.length ? parameters : undefined;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new ConsulError(400, `invalid URL escape in ${JSON.stringify(text)}`);
  }
}

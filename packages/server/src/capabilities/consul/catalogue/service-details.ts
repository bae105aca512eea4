/**
 * The fields of a service that are only kept for clients that read them back: named ports, and those of Consul's mesh. Their types
 * are checked, because typed clients fail on a whole list if one instance does not decode.
 */
import { type JsonFields, toJson } from '../calls/json.ts';

/** `map`: any object. A list has the form of its items. */
type Form = { readonly [name: string]: 'text' | 'port' | 'boolean' | 'map' | Form | [Form] };

const GATEWAY: Form = { Mode: 'text' };
const UPSTREAM: Form = {
  DestinationType: 'text',
  DestinationName: 'text',
  Datacenter: 'text',
  LocalBindAddress: 'text',
  LocalBindPort: 'port',
  LocalBindSocketPath: 'text',
  Config: 'map',
  MeshGateway: GATEWAY,
};
const PATH: Form = { ListenerPort: 'port', Path: 'text', LocalPathPort: 'port', Protocol: 'text' };

const DETAILS: Form = {
  Proxy: {
    DestinationServiceName: 'text',
    DestinationServiceID: 'text',
    LocalServiceAddress: 'text',
    LocalServicePort: 'port',
    LocalServiceSocketPath: 'text',
    Mode: 'text',
    Config: 'map',
    TransparentProxy: { OutboundListenerPort: 'port', DialedDirectly: 'boolean' },
    Upstreams: [UPSTREAM],
    MeshGateway: GATEWAY,
    Expose: { Checks: 'boolean', Paths: [PATH] },
  },
  Ports: [{ Name: 'text', Port: 'port', Default: 'boolean' }],
  Connect: { Native: 'boolean' },
  Locality: { Region: 'text', Zone: 'text' },
};

/** As JSON; empty if there are none. @throws ConsulError */
export function serviceDetailsOf(service: JsonFields): string {
  const text = toJson(known(service, DETAILS), false);
  return text === '{}' ? '' : text;
}

function known(fields: JsonFields, form: Form): object {
  const given = Object.entries(form).filter(([name]) => fields.has(name));
  return Object.fromEntries(given.map(([name, type]) => [name, checked(fields, name, type)]));
}

function checked(fields: JsonFields, name: string, type: Form[string]): unknown {
  if (type === 'map') return fields.object(name) && fields.get(name);
  if (typeof type === 'string') return fields[type](name);
  return Array.isArray(type)
    ? fields.objects(name).map((item) => known(item, type[0]))
    : known(fields.object(name)!, type);
}

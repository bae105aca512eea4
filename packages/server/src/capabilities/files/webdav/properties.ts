/** PROPFIND and PROPPATCH. */
import { STATUS_CODES } from 'node:http';
import { ATTRIBUTE, attributesUnder, PROPERTY_PREFIX } from '../exchange/attribute-names.ts';
import { XmlElement, type XmlName } from '../exchange/xml-element.ts';
import { refuseXml } from '../exchange/xml-reader.ts';
import { Markup, toXml, XML_DECLARATION, XML_HEADERS, type XmlFields } from '../exchange/xml-writer.ts';
import {
  DAV,
  DAV_PREFIX,
  type DavCall,
  davDocument,
  depthOf,
  requireBucketUnlocked,
  requireWritable,
  sendDocument,
} from './dav-call.ts';
import { DavError } from './dav-error.ts';
import { type DavResource, hrefOf, isClientTime, requireExisting } from './dav-resource.ts';
import { describeChildren } from './folder-listing.ts';
import { PROPERTIES_MAX } from './limits.ts';
import { type FolderSpace, LIVE_PROPERTIES, nameOfId, propertyId } from './live-properties.ts';

interface WantedProperties {
  readonly kind: 'prop' | 'allprop' | 'propname';
  /** Those that the request names. */
  readonly ids: readonly string[];
}

interface PropertyUpdate {
  readonly property: XmlElement;
  readonly status: number;
  readonly patch: Readonly<Record<string, string | undefined>>;
}

const USUAL_IDS = [...LIVE_PROPERTIES].filter(([, { isOnRequest }]) => !isOnRequest).map(([id]) => id);
const DISPLAY_NAME = '{DAV:}displayname';
/** With these, ownCloud's clients and Windows set the time of a file. */
const TIME_IN_SECONDS = '{DAV:}lastmodified';
const TIME_OF_WINDOWS = '{urn:schemas-microsoft-com:}Win32LastModifiedTime';
const CHECKSUMS = '{http://owncloud.org/ns}checksums';

export async function propfind(call: DavCall): Promise<void> {
  const { resource, files } = call;
  const wanted = readWanted(await davDocument(call, 'propfind'));
  requireExisting(resource);
  if (resource.names.length > 0)
    await call.visitor.require(resource.kind === 'file' ? 'read' : 'see', resource.place);
  const depth = resource.kind === 'file' ? '0' : depthOf(call, ['0', '1', 'infinity']);
  if (depth === 'infinity')
    throw new DavError(403, 'A folder is listed with Depth 0 or 1.', 'propfind-finite-depth');
  const needsSpace = wanted.ids.some((id) => LIVE_PROPERTIES.get(id)?.needsSpace);
  const spaces = new Map<string, FolderSpace>();
  const describe = async (one: DavResource): Promise<string> => {
    const { bucket } = one.place;
    if (needsSpace && !spaces.has(bucket))
      spaces.set(bucket, await files.ask('space', { bucket: bucket || undefined }));
    return toXml(responseOf(one, wanted, one.kind === 'folder' ? spaces.get(bucket) : undefined));
  };
  const head = `${XML_DECLARATION}<D:multistatus ${DAV_PREFIX}>${await describe(resource)}`;
  const end = '</D:multistatus>';
  if (depth === '0') return call.exchange.send(207, XML_HEADERS, head + end);
  await call.exchange.stream(207, XML_HEADERS, async function* () {
    yield* describeChildren(call, head, describe);
    yield end;
  });
}

/** Makes all changes or none. */
export async function proppatch(call: DavCall): Promise<void> {
  const { resource, files, manner } = call;
  await requireWritable(call, resource);
  const instructions = (await davDocument(call, 'propertyupdate'))?.elements ?? [];
  requireExisting(resource);
  requireBucketUnlocked(call);
  const updates = instructions
    .filter(({ name, namespace }) => namespace === DAV && (name === 'set' || name === 'remove'))
    .flatMap(
      (instruction) =>
        instruction
          .child('prop')
          ?.elements.map((property) => updateOf(property, instruction.name === 'set')) ?? [],
    );
  if (updates.length === 0 || updates.length > PROPERTIES_MAX)
    refuseXml(`it must set or remove 1 to ${PROPERTIES_MAX} properties`);
  const isPossible = updates.every(({ status }) => status === 200);
  if (isPossible) {
    const patch = Object.fromEntries(updates.flatMap((update) => Object.entries(update.patch)));
    if (resource.names.length === 1)
      await files.change('configureBucket', { bucket: resource.place.bucket, patch });
    else await files.change('patch', { ...call.targetOf(resource), ...manner, patch });
  }
  const outcomes = updates.map(({ property, status }) =>
    propstat(status === 200 && !isPossible ? 424 : status, emptyElement(property)),
  );
  sendDocument(call.exchange, 207, 'multistatus', {
    'D:response': { 'D:href': hrefOf(resource), 'D:propstat': outcomes },
  });
}

function readWanted(document: XmlElement | undefined): WantedProperties {
  if (document === undefined) return { kind: 'allprop', ids: [] };
  const kind =
    (['prop', 'allprop', 'propname'] as const).find((name) => document.child(name) !== undefined) ??
    refuseXml('it needs prop, allprop or propname');
  const ids = document.child(kind === 'prop' ? 'prop' : 'include')?.elements.map(propertyId) ?? [];
  if (ids.length > PROPERTIES_MAX) refuseXml(`it names more than ${PROPERTIES_MAX} properties`);
  return { kind, ids };
}

function responseOf(
  resource: DavResource,
  { kind, ids }: WantedProperties,
  space: FolderSpace | undefined,
): XmlFields {
  const stored = new Map(attributesUnder(PROPERTY_PREFIX, resource.attributes));
  let found = '';
  let missing = '';
  for (const id of kind === 'prop' ? ids : new Set([...USUAL_IDS, ...stored.keys(), ...ids])) {
    const element = stored.get(id) ?? liveElement(id, resource, space);
    if (element !== undefined) found += kind === 'propname' ? emptyElement(nameOfId(id)) : element;
    else if (ids.includes(id)) missing += emptyElement(nameOfId(id));
  }
  // Some clients read only the first propstat.
  const propstats = found === '' && missing !== '' ? [] : [propstat(200, found)];
  if (missing !== '') propstats.push(propstat(404, missing));
  return { 'D:response': { 'D:href': hrefOf(resource), 'D:propstat': propstats } };
}

function liveElement(id: string, resource: DavResource, space: FolderSpace | undefined): string | undefined {
  const property = LIVE_PROPERTIES.get(id);
  const content = property?.read(resource, space);
  if (property === undefined || content === undefined) return undefined;
  const { name, namespace } = property;
  return toXml({ [namespace === DAV ? `D:${name}` : `${name} xmlns="${namespace}"`]: content });
}

function updateOf(property: XmlElement, isSet: boolean): PropertyUpdate {
  const id = propertyId(property);
  const text = property.text.trim();
  if (id === TIME_IN_SECONDS)
    return {
      property,
      status: !isSet || isClientTime(text) ? 200 : 409,
      patch: { [ATTRIBUTE.clientTime]: isSet ? text : undefined },
    };
  // rclone sends the checksums again with a new time. They stay those of the bytes.
  if (id === CHECKSUMS) return { property, status: 200, patch: {} };
  if (LIVE_PROPERTIES.has(id) && id !== DISPLAY_NAME) return { property, status: 403, patch: {} };
  const patch = { [PROPERTY_PREFIX + id]: isSet ? property.serialize() : undefined };
  const seconds = id === TIME_OF_WINDOWS ? String(Date.parse(text) / 1000) : '';
  if (isClientTime(seconds)) patch[ATTRIBUTE.clientTime] = seconds;
  return { property, status: 200, patch };
}

function emptyElement(name: XmlName): string {
  return name.namespace === DAV ? `<D:${name.name}/>` : new XmlElement(name).serialize();
}

function propstat(status: number, elements: string): XmlFields {
  return { 'D:prop': new Markup(elements), 'D:status': `HTTP/1.1 ${status} ${STATUS_CODES[status]}` };
}

/** What a method of WebDAV gets, and the steps that several methods share. */

import type { OutgoingHttpHeaders } from 'node:http';
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import type { ChangeManner, FileTarget } from '@synod/coordination/files/model/file-changes.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { DoorAdmission, DoorVisitor } from '../access/admission.ts';
import type { TlsGuard } from '../access/tls-guard.ts';
import { requirePresent } from '../exchange/bucket-view.ts';
import type { DoorExchange } from '../exchange/door-exchange.ts';
import type { XmlElement } from '../exchange/xml-element.ts';
import { receiveXml, refuseXml } from '../exchange/xml-reader.ts';
import { legalInXml, toXml, XML_DECLARATION, XML_HEADERS, type XmlFields } from '../exchange/xml-writer.ts';
import { DavError } from './dav-error.ts';
import type { DavResource } from './dav-resource.ts';
import { DOCUMENT_BYTES_MAX } from './limits.ts';

export interface DavParts {
  readonly files: FileAccess;
  readonly admission: DoorAdmission;
  readonly tls: TlsGuard;
  /** A listing has left out a name that no mount can show. */
  readonly onHiddenName: () => void;
}

export interface DavCall extends DavParts {
  readonly exchange: DoorExchange;
  readonly visitor: DoorVisitor;
  readonly resource: DavResource;
  /** For every change: the rules of a file system, the user, and the lock tokens that were submitted. */
  readonly manner: ChangeManner & { readonly user: string; readonly lockTokens: readonly string[] };
  /** The place of a resource. If a condition of the request has looked at its file, the store requires that very file. */
  readonly targetOf: (resource: DavResource) => FileTarget;
}

export const DAV = 'DAV:';
export const DAV_PREFIX = `xmlns:D="${DAV}"`;

/** A folder needs the right to everything in it. */
export async function requireWritable({ visitor }: DavCall, { kind, place }: DavResource): Promise<void> {
  if (place.bucket === '')
    throw new DavError(403, 'The top level cannot be changed. Use a path within a bucket.');
  requirePresent(place);
  await visitor.require(kind === 'folder' ? 'writeAll' : 'write', place);
}

/** The store checks locks for files and folders, but not for the settings and the end of a bucket. */
export function requireBucketUnlocked({ resource, manner }: DavCall): void {
  const isHolder = resource.locks.some(
    ({ token, user }) => user === manner.user && manner.lockTokens.includes(token),
  );
  if (resource.names.length === 1 && resource.locks.length > 0 && !isHolder)
    throw new FileRefusal('locked', resource.place.bucket);
}

export function depthOf<Depth extends string>({ exchange }: DavCall, allowed: readonly Depth[]): Depth {
  const text = exchange.header('depth')?.toLowerCase() ?? 'infinity';
  const depth = allowed.find((one) => one === text);
  if (depth === undefined) throw new DavError(400, `Depth must be ${allowed.join(' or ')}.`);
  return depth;
}

/** Undefined if the request has no body. */
export async function davDocument({ exchange }: DavCall, root: string): Promise<XmlElement | undefined> {
  const element = await receiveXml(exchange, exchange.body(), DOCUMENT_BYTES_MAX);
  if (element === undefined) return undefined;
  if (element.name !== root || element.namespace !== DAV)
    refuseXml(`its root must be ${root} in the namespace ${DAV}`);
  requireLegalCharacters(element);
  return element;
}

export function sendDocument(
  exchange: DoorExchange,
  status: number,
  root: string,
  fields: XmlFields,
  headers: OutgoingHttpHeaders = {},
): void {
  exchange.send(
    status,
    { ...headers, ...XML_HEADERS },
    XML_DECLARATION + toXml({ [`D:${root} ${DAV_PREFIX}`]: fields }),
  );
}

/** A stored property with such a character would make its folder's listing unreadable for every client. */
function requireLegalCharacters(element: XmlElement): void {
  const text = [element.namespace, element.text, ...element.attributes.values()].join(' ');
  if (legalInXml(text) !== text) refuseXml('it has a control character');
  element.elements.forEach(requireLegalCharacters);
}
